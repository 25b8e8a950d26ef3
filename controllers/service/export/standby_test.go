package export

import (
	"context"
	"errors"
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

var claim = corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data"}}

// secondCopy is an export beside an older one in us-west, whose pods have that storage.
func secondCopy(t *testing.T, theirs federation.Storage) (*rig, *fake) {
	f := newFake()
	r := newDatabase(t, f)
	f.view.Exports[r.name] = []federation.Export{{Cluster: "us-west", Service: r.name, Order: 1, Properties: &federation.ServiceProperties{Storage: theirs}}}
	return r, f
}

func (r *rig) mount(volume corev1.VolumeSource, readOnly bool) {
	controllertest.Create(r.t, kube, &corev1.Pod{Namespace: r.name.Namespace, Name: "db-0", Spec: corev1.PodSpec{
		Volumes:    []corev1.Volume{{Name: "data", VolumeSource: volume}},
		Containers: []corev1.Container{{Name: "db", Image: "db", VolumeMounts: []corev1.VolumeMount{{Name: "data", MountPath: "/data", ReadOnly: readOnly}}}},
	}})
	r.slice(r.name.Name, "kubernetes", "sql", discoveryv1.Endpoint{Addresses: []string{"10.0.0.1"}, TargetRef: &corev1.ObjectReference{Kind: "Pod", Name: "db-0"}})
}

func (r *rig) wantStandby(waits bool, says ...string) {
	r.t.Helper()
	if waits {
		r.want(api.ConditionFenceInForce, metav1.ConditionFalse, api.ReasonAwaitingPolicy, append(says, "`targetRefs: [{name: checkout}]`")...)
		r.want(ready, metav1.ConditionFalse, pending, says...)
	} else {
		r.want(ready, metav1.ConditionTrue, string(mcs.ServiceExportReasonExported))
	}
	if needs := boundservice.Needs(nil, r.get()); r.published().IsStandby() != waits || slices.Contains(needs, boundservice.NeedFence) != waits {
		r.t.Errorf("published %+v; a bound Service has the needs %v", r.published().Properties, needs)
	}
}

func TestOnlyAWritableClaimInBothClustersMakesAStandby(t *testing.T) {
	for name, c := range map[string]struct {
		theirs   federation.Storage
		volume   corev1.VolumeSource
		readOnly bool
		waits    bool
	}{
		"both":                     {theirs: federation.StorageClaims, volume: claim, waits: true},
		"the other's pods unknown": {volume: claim, waits: true},
		"only here":                {theirs: federation.StorageNone, volume: claim},
		"read-only here":           {theirs: federation.StorageClaims, volume: claim, readOnly: true},
		"scratch space here":       {theirs: federation.StorageClaims, volume: corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{}}},
	} {
		t.Run(name, func(t *testing.T) {
			r, _ := secondCopy(t, c.theirs)
			r.wantStandby(c.theirs == federation.StorageClaims) // before its first pod
			r.mount(c.volume, c.readOnly)
			r.wantStandby(c.waits)
		})
	}
}

func TestAStandbyServesOnlyUnderAPolicyThatPlacesItsService(t *testing.T) {
	r, f := secondCopy(t, federation.StorageClaims)
	r.mount(claim, false)
	policy := &reconcile.HeldPolicy{}
	policy.Scope, policy.Regions, f.view.Policies = federation.ScopeNamespace, []federation.Region{"us-east"}, []*reconcile.HeldPolicy{policy}
	r.wantStandby(true, "a failover from us-west would split")
	policy.Scope, policy.Targets, policy.Regions = federation.ScopeName, []federation.ServiceName{r.name}, nil
	r.wantStandby(true)
	policy.Regions = []federation.Region{"us-west", "us-east"}
	r.wantStandby(false)
	f.view.Policies = nil
	r.wantStandby(true)

	t.Log("The original's export is pruned.")
	f.view.Exports[r.name] = f.view.Exports[r.name][1:]
	r.wantStandby(true, "an export that has ended")
}

func TestTheCopyThatWasActiveServesOnWhenTheFenceIsLifted(t *testing.T) {
	r, f := secondCopy(t, federation.StorageClaims)
	r.mount(claim, false)
	r.wantStandby(true)
	fence := &reconcile.HeldPolicy{Holds: true}
	fence.Targets, fence.Active.Cluster = []federation.ServiceName{r.name}, f.view.Self
	fence.Version, f.view.Policies = fence.PolicyVersion, []*reconcile.HeldPolicy{fence}
	r.wantStandby(false)
	f.view.Exports[r.name][0].Properties.Standby, f.view.Policies = true, nil
	r.wantStandby(false)
}

// refusesPods is an API server that does not list pods.
type refusesPods struct{ client.Reader }

func (refusesPods) List(context.Context, client.ObjectList, ...client.ListOption) error {
	return errors.New("too many requests")
}

func TestASecondExportIsNotPublishedWhileItsPodsCannotBeRead(t *testing.T) {
	r, f := secondCopy(t, "")
	r.mount(claim, false)
	r.uncached = refusesPods{kube}
	r.want(ready, metav1.ConditionFalse, pending, "whether the pods keep data", "too many requests")
	if got := f.view.Exports[r.name]; len(got) != 1 {
		t.Errorf("published %+v", got)
	}
}
