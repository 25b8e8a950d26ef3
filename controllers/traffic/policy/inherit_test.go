package policy

import (
	"slices"
	"strings"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// inheritRig has the service checkout, and a policy for its namespace.
type inheritRig struct {
	*rig
	store   *fake
	service federation.ServiceName
}

func newInheritRig(t *testing.T, platform api.RoutingPolicySpec) inheritRig {
	t.Helper()
	f := newFake()
	r := inheritRig{rig: newRig(t, f), store: f}
	r.service = federation.ServiceName{Namespace: r.namespace, Name: "checkout"}
	f.view.Exports = map[federation.ServiceName][]federation.Export{r.service: {{Cluster: f.view.Self, Service: r.service}}}
	platform.TargetSelector = &api.TargetSelector{}
	controllertest.Create(t, kube, &api.RoutingPolicy{Namespace: r.namespace, Name: "platform", Spec: platform})
	r.reconcile("platform")
	r.create("team")
	return r
}

// under gives the service's own policy a spec, and returns the settings that the store then has for the service.
func (r inheritRig) under(spec api.RoutingPolicySpec) federation.Rules {
	r.t.Helper()
	r.edit("team", func(p *api.RoutingPolicy) { spec.TargetRefs = p.Spec.TargetRefs; p.Spec = spec })
	r.reconcile("team")
	return routing.Rule(newest(r.store.View(), r.namespace), r.service, r.store.view.Exports[r.service]).Rules()
}

func seconds(n time.Duration) *metav1.Duration { return &metav1.Duration{Duration: n * time.Second} }

func TestADefaultThatIsWrittenOrResetIsNotInherited(t *testing.T) {
	r := newInheritRig(t, api.RoutingPolicySpec{
		Regions: []api.RegionName{"us-west"}, Unlisted: "Never", OnPartition: api.PartitionWithdraw, Mode: "Manual", Failback: &api.Failback{Mode: api.FailbackManual},
		HTTP: &api.HTTPRules{Timeout: seconds(5), Retries: &api.HTTPRetries{Attempts: new(int32(5))}, Reads: &[]api.HTTPRead{{Path: "/search"}}},
	})
	inherited := r.under(api.RoutingPolicySpec{})
	for setting, spec := range map[federation.Setting]api.RoutingPolicySpec{
		"order":        {Reset: []string{"order"}},
		"http.timeout": {Reset: []string{"http.timeout"}},
		"onPartition":  {OnPartition: api.PartitionDemote},
		"mode":         {Mode: "Automatic"},
		"failback":     {Failback: &api.Failback{Mode: api.FailbackAutomatic}},
		"http.retries": {Reset: []string{"http.retries"}},
		"http.reads":   {HTTP: &api.HTTPRules{Reads: &[]api.HTTPRead{}}},
	} {
		want := inherited
		want.Take(setting, &federation.Rules{})
		if got := r.under(spec); !inherited.Sets(setting) || !got.SameRules(want) {
			t.Errorf("with the default for %s: %q, want %q", setting, got.Words(), want.Words())
		}
		stored := published(r.store.View(), federation.PolicyID{Origin: r.store.view.Self, Namespace: r.namespace, Name: "team"}).Policy
		if adopted, err := Wanted(stored.ID.Origin, &api.RoutingPolicy{Namespace: r.namespace, Spec: SpecOf(stored)}); err != nil || !adopted.Same(stored.PolicyVersion) {
			t.Errorf("an adopted copy loses the default for %s: %v", setting, err)
		}
	}
	r.under(api.RoutingPolicySpec{Reset: []string{"regions"}})
	r.want("team", api.ConditionAccepted, metav1.ConditionFalse, api.ReasonInvalid, `"regions", which is no setting`, "order, ")
	r.under(api.RoutingPolicySpec{Reset: []string{"mode"}, Mode: "Advise"})
	r.want("team", api.ConditionAccepted, metav1.ConditionFalse, api.ReasonInvalid, "mode, which the policy also sets")
}

func TestTheDemoteOfAStoredPolicySetsNothingUntilItIsReset(t *testing.T) {
	r := newInheritRig(t, api.RoutingPolicySpec{OnPartition: api.PartitionWithdraw})
	r.under(api.RoutingPolicySpec{OnPartition: api.PartitionDemote})
	r.store.view.Policies[1].Reset = nil // as stored policies may have it
	edited := api.RoutingPolicySpec{OnPartition: api.PartitionDemote, HTTP: &api.HTTPRules{Timeout: seconds(1)}}
	if got := r.under(edited); got.OnPartition != federation.PartitionWithdraw || got.HTTP.Timeout != time.Second {
		t.Errorf("after an edit: %q", got.Words())
	}
	r.edit("team", func(p *api.RoutingPolicy) {
		p.Annotations = map[string]string{api.AnnotationReset: "http.timeout, onPartition"}
	})
	if got := r.under(edited); got.OnPartition.Or() != federation.PartitionDemote || got.HTTP.Timeout != time.Second {
		t.Errorf("with the annotation: %q", got.Words())
	}
}

func TestBothPoliciesOfAClashNameEachOther(t *testing.T) {
	r := newInheritRig(t, api.RoutingPolicySpec{HTTP: &api.HTTPRules{Timeout: seconds(1)}})
	r.under(api.RoutingPolicySpec{HTTP: &api.HTTPRules{PerTryTimeout: seconds(5)}})
	for _, name := range []string{"team", "platform"} {
		r.want(name, api.ConditionRulesApply, metav1.ConditionFalse, api.ReasonSettingsClash, r.namespace+"/platform overrides http.perTryTimeout", r.namespace+"/team")
		r.want(name, api.ConditionReady, metav1.ConditionTrue, api.ReasonAccepted)
	}
}

func TestEquallySpecificPoliciesConflictOnlyOverOneSetting(t *testing.T) {
	r := newInheritRig(t, api.RoutingPolicySpec{})
	r.under(api.RoutingPolicySpec{HTTP: &api.HTTPRules{Timeout: seconds(1)}})
	r.create("second", "us-west")
	r.want("second", api.ConditionAccepted, metav1.ConditionTrue, api.ReasonAccepted)
	r.edit("second", func(p *api.RoutingPolicy) { p.Spec.HTTP = &api.HTTPRules{Timeout: seconds(2)} })
	r.want("second", api.ConditionAccepted, metav1.ConditionFalse, api.ReasonConflict, "takes http.timeout from the older policy")
	got := r.under(api.RoutingPolicySpec{HTTP: &api.HTTPRules{Timeout: seconds(1)}})
	if got.HTTP.Timeout != time.Second || !slices.Equal(got.Regions, []federation.Region{"us-west"}) {
		t.Error(strings.Join(got.Words(), "; "))
	}
}
