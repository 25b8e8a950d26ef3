package export

import (
	"context"
	"errors"
	"os"
	"slices"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"
	"sigs.k8s.io/yaml"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

func TestAFounderThatMayBeASecondOneExportsNoDatabase(t *testing.T) {
	f := newFake()
	f.view.NoNewFence = "the cause"
	r := newRig(t, f)
	r.serve(ports(tcp("sql", 5432)))
	r.export()
	r.want(ready, metav1.ConditionTrue, string(mcs.ServiceExportReasonExported))
	controllertest.Create(t, kube, &api.RoutingPolicy{ObjectMeta: r.meta(), Spec: api.RoutingPolicySpec{
		TargetRefs: []api.LocalPolicyTargetReference{{Name: r.name.Name}}, Active: &api.ActiveCluster{Cluster: "elsewhere"},
	}})
	if r.want(ready, metav1.ConditionFalse, api.ReasonVotersUnknown, "the cause"); r.published() != nil {
		t.Error("it is exported without its fence")
	}

	t.Log("A fence that is in force stays open.")
	fence := &reconcile.HeldPolicy{}
	fence.Targets, fence.Active.Cluster = []federation.ServiceName{r.name}, f.view.Self
	f.view.Policies = append(f.view.Policies, fence)
	r.want(ready, metav1.ConditionTrue, string(mcs.ServiceExportReasonExported))
}

// askFence creates a policy that names an active cluster for the rig's service.
func (r *rig) askFence(cluster api.ClusterName, promotion int32) *api.RoutingPolicy {
	r.t.Helper()
	policy := &api.RoutingPolicy{ObjectMeta: metav1.ObjectMeta{Namespace: r.name.Namespace, Name: "in-" + string(cluster)}, Spec: api.RoutingPolicySpec{
		TargetRefs: []api.LocalPolicyTargetReference{{Name: r.name.Name}}, Active: &api.ActiveCluster{Cluster: cluster, Promotion: promotion},
	}}
	controllertest.Create(r.t, kube, policy)
	return policy
}

// wantWaiting reconciles, and checks whether the export waits for a fence or is published.
func (r *rig) wantWaiting(waits bool) {
	r.t.Helper()
	if waits {
		r.want(ready, metav1.ConditionFalse, pending, "RoutingPolicy in-us-west names us-west")
		r.want(api.ConditionFenceInForce, metav1.ConditionFalse, api.ReasonAwaitingFence)
	} else {
		r.want(ready, metav1.ConditionTrue, string(mcs.ServiceExportReasonExported))
	}
	controllertest.Await(r.t, "the store to agree with the status", func() bool { return (r.published() == nil) == waits })
	if needs := boundservice.Needs(nil, r.get()); slices.Contains(needs, boundservice.NeedFence) != waits {
		r.t.Errorf("a bound Service has the needs %v", needs)
	}
}

func newDatabase(t *testing.T, e Engine) *rig {
	t.Helper()
	r := newRig(t, e)
	r.serve(ports(tcp("sql", 5432)))
	r.export()
	return r
}

func TestANewStandbyIsExportedOnlyUnderItsFence(t *testing.T) {
	store := controllertest.NewStore(t)
	e, crash := controllertest.NewEngine(t, 1)
	store.Join(e, "us-east")
	west := store.Member("us-west", "uid-west")
	r := newDatabase(t, e)
	r.askFence("us-west", 1)
	r.wantWaiting(true)

	t.Log("The operator restarts.")
	crash()
	e, _ = controllertest.NewEngine(t, 2)
	r.engine = e
	r.reconcile()
	store.Join(e, "us-east")
	r.wantWaiting(true)

	t.Log("An author publishes a default, which is no fence, and then the fence.")
	publish := func(p federation.Policy) {
		before := len(e.View().Policies)
		p.Generation = 1
		if _, err := west.PutPolicy(t.Context(), p); err != nil {
			t.Fatal(err)
		}
		controllertest.Await(t, "the policy", func() bool { return len(e.View().Policies) > before })
	}
	all := federation.Policy{ID: federation.PolicyID{Origin: "us-west", Namespace: r.name.Namespace, Name: "all"}}
	all.Scope = federation.ScopeNamespace
	publish(all)
	r.wantWaiting(true)
	fence := federation.Policy{ID: federation.PolicyID{Origin: "us-west", Namespace: r.name.Namespace, Name: "db"}}
	fence.Targets, fence.Active = []federation.ServiceName{r.name}, federation.Active{Cluster: "us-west", Promotion: 1, Lease: time.Minute}
	fence.Rollout = &federation.RolloutPlan{Waves: []federation.Wave{{Clusters: []federation.ClusterName{"us-west"}}}, Bake: time.Hour}
	publish(fence)
	if len(e.View().InForce()) != 2 {
		t.Error("the fence waits for its rollout, so the export would serve without it")
	}
	r.wantWaiting(false)
}

func TestOnlyTheClusterNamedActiveExportsBeforeItsFence(t *testing.T) {
	for name, c := range map[string]struct {
		promotions map[api.ClusterName]int32
		waits      bool
	}{
		"named":                  {map[api.ClusterName]int32{"us-east": 1}, false},
		"a standby":              {map[api.ClusterName]int32{"us-west": 0}, true},
		"policies that disagree": {map[api.ClusterName]int32{"us-east": 1, "us-west": 1}, true},
		"named by the later one": {map[api.ClusterName]int32{"us-east": 2, "us-west": 1}, false},
	} {
		t.Run(name, func(t *testing.T) {
			f := newFake()
			f.view.NoAuthor = true
			r := newDatabase(t, f)
			for cluster, promotion := range c.promotions {
				r.askFence(cluster, promotion)
			}
			r.wantWaiting(c.waits)
		})
	}
}

// laggingCache has not heard of any RoutingPolicy yet.
type laggingCache struct{ client.Client }

func (c laggingCache) List(ctx context.Context, list client.ObjectList, options ...client.ListOption) error {
	if _, policies := list.(*api.RoutingPolicyList); policies {
		return nil
	}
	return c.Client.List(ctx, list, options...)
}

func TestAnExportWaitsFromItsPolicysCreationToItsDeletion(t *testing.T) {
	r := newDatabase(t, newFake())
	r.client = laggingCache{kube}
	policy := r.askFence("us-west", 1)
	r.wantWaiting(true)
	controllertest.Delete(t, kube, policy)
	r.wantWaiting(false)
}

func TestAFenceThatIsNotInForceStopsNoPublishedExport(t *testing.T) {
	f := newFake()
	r := newDatabase(t, f)
	r.wantWaiting(false)
	r.askFence("us-west", 1)
	r.wantWaiting(false)

	t.Log("The store goes away, and comes back without its data.")
	f.drop(r.name)
	f.err = errors.New("no answer")
	r.want(ready, metav1.ConditionFalse, failed)
	f.err = nil
	r.wantWaiting(false)
}

func TestAPublicationInAnEarlierFederationProvesNothing(t *testing.T) {
	f := newFake()
	r := newDatabase(t, f)
	r.wantWaiting(false)
	r.askFence("us-west", 1)

	f.drop(r.name)
	joined := &api.MeshFederation{}
	sample, err := os.ReadFile("../../../config/samples/meshfederation-us-east.yaml")
	if err = errors.Join(err, yaml.Unmarshal(sample, joined)); err != nil {
		t.Fatal(err)
	}
	controllertest.Create(t, kube, joined)
	defer controllertest.Delete(t, kube, joined)
	r.wantWaiting(true)
}
