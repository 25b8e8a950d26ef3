package export

import (
	"context"
	"errors"
	"slices"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/rand"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

var (
	claim   = corev1.VolumeSource{PersistentVolumeClaim: &corev1.PersistentVolumeClaimVolumeSource{ClaimName: "data"}}
	scratch = corev1.VolumeSource{EmptyDir: &corev1.EmptyDirVolumeSource{}}
)

// secondCopy is the export of a web service, beside an older one in us-west that has that storage.
func secondCopy(t *testing.T, theirs federation.Storage) (*rig, *fake) {
	f := newFake()
	r := newRig(t, f)
	r.serve(ports(tcp("http", 80)))
	r.export()
	f.view.Exports[r.name] = []federation.Export{{Cluster: "us-west", Service: r.name, Order: 1, Properties: &federation.ServiceProperties{Storage: theirs}}}
	return r, f
}

// mount gives the Service the pod of one more workload.
func (r *rig) mount(volume corev1.VolumeSource, amend ...func(*corev1.PodSpec)) {
	pod := &corev1.Pod{Namespace: r.name.Namespace, Name: "db-" + rand.String(8) + "-0", Spec: corev1.PodSpec{
		Volumes:    []corev1.Volume{{Name: "data", VolumeSource: volume}},
		Containers: []corev1.Container{{Name: "db", Image: "db", VolumeMounts: []corev1.VolumeMount{{Name: "data", MountPath: "/data"}}}},
	}}
	for _, change := range amend {
		change(&pod.Spec)
	}
	controllertest.Create(r.t, kube, pod)
	r.slice(r.name.Name, "kubernetes", "http", discoveryv1.Endpoint{Addresses: []string{"10.0.0.1"}, TargetRef: &corev1.ObjectReference{Kind: "Pod", Name: pod.Name}})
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

func TestASecondCopyWaitsIfThereIsASignOfData(t *testing.T) {
	mounts := func(volume corev1.VolumeSource, amend ...func(*corev1.PodSpec)) func(*rig) {
		return func(r *rig) { r.mount(volume, amend...) }
	}
	hostPath := func(path string) func(*rig) {
		return mounts(corev1.VolumeSource{HostPath: &corev1.HostPathVolumeSource{Path: path}})
	}
	csi := func(driver string) func(*rig) {
		return mounts(corev1.VolumeSource{CSI: &corev1.CSIVolumeSource{Driver: driver}})
	}
	asInit := func(restart *corev1.ContainerRestartPolicy) func(*rig) {
		return mounts(claim, func(pod *corev1.PodSpec) {
			pod.InitContainers, pod.Containers = pod.Containers, []corev1.Container{{Name: "web", Image: "web"}}
			pod.InitContainers[0].RestartPolicy = restart
		})
	}
	listens := func(port corev1.ServicePort) func(*rig) {
		return func(r *rig) { r.serve(ports(port)); r.mount(scratch) }
	}
	external := func(port corev1.ServicePort) func(*rig) {
		return func(r *rig) {
			r.serve(ports(port))
			r.slice(r.name.Name, "terraform", port.Name, discoveryv1.Endpoint{Addresses: []string{"192.0.2.1"}})
		}
	}
	checks := func(annotation, protocol string) func(*rig) {
		return func(r *rig) { r.annotate(map[string]string{annotation: protocol}); r.mount(scratch) }
	}
	for name, c := range map[string]struct {
		given func(*rig)
		sign  string // empty if it serves
	}{
		"a claim":                  {mounts(claim), "writes to the volume data"},
		"a claim of a sidecar":     {asInit(new(corev1.ContainerRestartPolicyAlways)), "writes to the volume data"},
		"a host path":              {hostPath("/mnt/db"), "writes to the volume data"},
		"a host path in /tmp":      {hostPath("/tmp/db"), "writes to the volume data"},
		"NFS":                      {mounts(corev1.VolumeSource{NFS: &corev1.NFSVolumeSource{Server: "nfs", Path: "/db"}}), "writes to the volume data"},
		"an inline CSI volume":     {csi("file.csi.azure.com"), "writes to the volume data"},
		"a managed database":       {external(tcp("main", 25060)), "no pods"},
		"a pooler's port":          {listens(tcp("main", 6432)), "port 6432"},
		"a port named mysql":       {listens(tcp("tcp-mysql", 7000)), "port 7000"},
		"a database's check":       {checks(api.AnnotationHealthCheck, "postgresql"), "health check"},
		"a primary check":          {checks(api.AnnotationPrimaryCheck, "HTTP"), "primary check"},
		"an init container's":      {asInit(nil), ""},
		"a read-only mount":        {mounts(claim, func(pod *corev1.PodSpec) { pod.Containers[0].VolumeMounts[0].ReadOnly = true }), ""},
		"scratch space":            {mounts(scratch), ""},
		"a config map":             {mounts(corev1.VolumeSource{ConfigMap: &corev1.ConfigMapVolumeSource{Name: "web"}}), ""},
		"an agent's socket":        {hostPath("/var/run/datadog"), ""},
		"a log directory":          {hostPath("/srv/logs/web"), ""},
		"secrets from a CSI store": {csi("secrets-store.csi.k8s.io"), ""},
		"web servers outside":      {external(tcp("main", 443)), ""},
		"metrics on Kafka's port":  {listens(tcp("metrics", 9092)), ""},
		"an empty primary check":   {checks(api.AnnotationPrimaryCheck, ""), ""},
	} {
		t.Run(name, func(t *testing.T) {
			r, _ := secondCopy(t, "")
			if c.given(r); c.sign == "" {
				r.wantStandby(false)
			} else {
				r.wantStandby(true, c.sign)
			}
		})
	}
}

func TestASignInOneClusterIsEnough(t *testing.T) {
	r, f := secondCopy(t, federation.StorageClaims)
	r.wantStandby(true, "us-west")
	r.mount(scratch)
	r.wantStandby(true, "us-west")
	f.view.Exports[r.name][0].Properties.Storage = federation.StorageNone
	r.wantStandby(false)

	r, _ = secondCopy(t, federation.StorageNone)
	r.mount(claim)
	r.wantStandby(true, "us-west")
}

func TestEveryWorkloadBehindAServiceIsRead(t *testing.T) {
	r, _ := secondCopy(t, "")
	for range 9 {
		r.mount(scratch)
	}
	r.wantStandby(false)
	// Its name comes after those of the others.
	controllertest.Create(t, kube, &corev1.Pod{Namespace: r.name.Namespace, Name: "store-0", Spec: corev1.PodSpec{
		Volumes:    []corev1.Volume{{Name: "data", VolumeSource: claim}},
		Containers: []corev1.Container{{Name: "db", Image: "db", VolumeMounts: []corev1.VolumeMount{{Name: "data", MountPath: "/data"}}}},
	}})
	r.slice(r.name.Name, "kubernetes", "http", discoveryv1.Endpoint{Addresses: []string{"10.0.0.2"}, TargetRef: &corev1.ObjectReference{Kind: "Pod", Name: "store-0"}})
	if r.reconcile(); r.published().Properties.Storage != federation.StorageClaims {
		t.Errorf("published %+v", r.published().Properties)
	}
}

func TestARebuiltCopyDoesNotServeBesideAWaitingStandby(t *testing.T) {
	for name, volume := range map[string]corev1.VolumeSource{"with a claim": claim, "without a sign of its own": scratch} {
		t.Run(name, func(t *testing.T) {
			r, f := secondCopy(t, federation.StorageClaims)
			f.view.Exports[r.name][0].Properties.Standby = true
			r.mount(volume)
			r.wantStandby(true, "an export that has ended")
		})
	}
}

func TestARebuiltCopyInheritsNothingFromItsPredecessorsExport(t *testing.T) {
	r, f := secondCopy(t, federation.StorageClaims)
	f.view.Exports[r.name][0].Properties.Standby = true
	f.view.Exports[r.name] = slices.Insert(f.view.Exports[r.name], 0, federation.Export{
		Cluster: f.view.Self, Service: r.name, Created: r.at.Add(-time.Hour), Properties: &federation.ServiceProperties{Storage: federation.StorageClaims},
	})
	r.mount(claim)
	r.wantStandby(true, "an export that has ended")
}

func TestEachCopyKeepsItsRoleWhenItsServiceIsCreatedAgain(t *testing.T) {
	for name, waits := range map[string]bool{"the original": false, "a standby": true} {
		t.Run(name, func(t *testing.T) {
			r, f := secondCopy(t, federation.StorageClaims)
			theirs := f.view.Exports[r.name]
			if !waits {
				clear(f.view.Exports)
			}
			r.mount(claim)
			r.wantStandby(waits)
			if theirs[0].Properties.Standby = true; !waits {
				f.view.Exports[r.name] = append(f.view.Exports[r.name], theirs...)
			}
			controllertest.Delete(t, kube, &corev1.Service{ObjectMeta: r.meta()})
			if r.reconcile(); r.published() != nil {
				t.Fatal("a Service that is gone is still published")
			}
			r.serve(ports(tcp("http", 80)))
			r.wantStandby(waits)
		})
	}
}

func TestEachCopyKeepsItsRoleWhenTheStoreLosesItsData(t *testing.T) {
	standby, f := secondCopy(t, federation.StorageClaims)
	standby.mount(claim)
	standby.wantStandby(true)
	clear(f.view.Exports)
	standby.wantStandby(true)

	original, f := secondCopy(t, federation.StorageClaims)
	theirs := f.view.Exports[original.name]
	clear(f.view.Exports)
	original.mount(claim)
	original.wantStandby(false)
	theirs[0].Properties.Standby, f.view.Exports[original.name] = true, theirs
	original.wantStandby(false)
}

func TestTheCopyThatServesStaysWhenARolloutAddsVolumes(t *testing.T) {
	here, there := routing.Candidate{Cluster: "us-east", In: true, Ready: 1}, routing.Candidate{Cluster: "us-west", In: true, Ready: 1}
	down := func(c routing.Candidate) routing.Candidate { return routing.Candidate{Cluster: c.Cluster} }
	first := func(c routing.Candidate) routing.Candidate { c.Share = 1000; return c }
	order := &federation.Policy{}
	order.Scope, order.Regions = federation.ScopeNamespace, []federation.Region{"one", "two"}
	for name, c := range map[string]struct {
		candidates []routing.Candidate
		policies   []*federation.Policy
		caller     federation.ClusterName
		stays      bool
	}{
		"the other has no ready pod":    {candidates: []routing.Candidate{first(here), down(there)}, caller: "us-west", stays: true},
		"this has no ready pod":         {candidates: []routing.Candidate{first(there), down(here)}},
		"a broad policy prefers this":   {candidates: []routing.Candidate{first(here), there}, policies: []*federation.Policy{order}, caller: "us-west", stays: true},
		"a broad policy prefers other":  {candidates: []routing.Candidate{first(there), here}, policies: []*federation.Policy{order}},
		"the callers are here":          {candidates: []routing.Candidate{first(here), there}, caller: "us-east", stays: true},
		"the callers are there":         {candidates: []routing.Candidate{first(here), there}, caller: "us-west"},
		"its health is not known yet":   {candidates: []routing.Candidate{first(here), {Cluster: "us-west", In: true}}, caller: "us-west"},
		"the callers are nearer here":   {candidates: []routing.Candidate{first(here), there}, caller: "eu-west", stays: true},
		"the callers are nearer there":  {candidates: []routing.Candidate{first(here), there}, caller: "ap-east"},
		"nobody calls, and it is first": {candidates: []routing.Candidate{first(here), there}, stays: true},
	} {
		t.Run(name, func(t *testing.T) {
			r, f := secondCopy(t, federation.StorageNone)
			port := federation.ServicePort{Service: r.name, Port: 80}
			f.view.Decisions = map[federation.ServicePort]routing.Decision{port: {Candidates: c.candidates, Ruling: routing.Ruling{Policies: c.policies}}}
			if c.caller != "" {
				f.view.Presence = map[federation.ClusterName]federation.Presence{c.caller: {Rates: federation.CallRates{Ports: map[federation.ServicePort]float64{port: 5}}}}
			}
			f.view.Legs = []federation.Leg{
				{From: "eu-west", To: "us-east", RTT: 80 * time.Millisecond}, {From: "eu-west", To: "us-west", RTT: 140 * time.Millisecond},
				{From: "ap-east", To: "us-east", RTT: 200 * time.Millisecond}, {From: "ap-east", To: "us-west", RTT: 120 * time.Millisecond},
			}
			r.mount(scratch)
			r.wantStandby(false)
			r.mount(claim)
			r.wantStandby(!c.stays)
		})
	}
}

// Each export was published before it saw the other. The younger one is giving way at this moment.
func TestAnOlderExportWithoutPodsStaysUntilTheYoungerHasShownNoSign(t *testing.T) {
	for theirs, waits := range map[federation.Storage]bool{"": false, federation.StorageNone: true} {
		f := newFake()
		r := newRig(t, f)
		r.serve(ports(tcp("sql", 5432)))
		r.export()
		r.wantStandby(false)
		f.view.Exports[r.name] = append(f.view.Exports[r.name], federation.Export{
			Cluster: "us-west", Service: r.name, Order: 100, Properties: &federation.ServiceProperties{Storage: theirs},
		})
		f.view.Decisions = map[federation.ServicePort]routing.Decision{
			{Service: r.name, Port: 5432}: {Candidates: []routing.Candidate{{Cluster: "us-west", In: true, Ready: 1}, {Cluster: "us-east"}}},
		}
		r.wantStandby(waits)
	}
}

func TestAnOlderExportGivesWayToTheYoungerOneThatHasTheData(t *testing.T) {
	r, f := secondCopy(t, federation.StorageNone)
	r.mount(scratch)
	r.wantStandby(false)
	slices.Reverse(f.view.Exports[r.name])
	f.view.Exports[r.name][1].Order, f.view.Exports[r.name][1].Properties.Storage = 100, federation.StorageClaims
	r.mount(claim)
	r.wantStandby(true, "us-west")
}

func TestAStandbyServesOnlyUnderAPolicyThatPlacesItsService(t *testing.T) {
	r, f := secondCopy(t, federation.StorageClaims)
	r.mount(claim)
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
	r.mount(claim)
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
	r.mount(claim)
	r.uncached = refusesPods{kube}
	r.want(ready, metav1.ConditionFalse, pending, "whether the pods keep data", "too many requests")
	if got := f.view.Exports[r.name]; len(got) != 1 {
		t.Errorf("published %+v", got)
	}
}
