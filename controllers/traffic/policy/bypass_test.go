package policy

import (
	"testing"

	"github.com/causeway-mesh/causeway/controllers/service/serviceimport"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation"
)

func TestAPolicyReportsTheServicesThatBypassItsFence(t *testing.T) {
	f := newFake()
	r := newRig(t, f)
	east, west := &federation.ServiceProperties{BoundBypasses: []string{"db", "primary"}}, &federation.ServiceProperties{UnboundBypass: true}
	f.view.Exports = map[federation.ServiceName][]federation.Export{{Namespace: r.namespace, Name: "db"}: {
		{Cluster: "us-east", Properties: east}, {Cluster: "us-west", Properties: west}, {Cluster: "eu-west"},
	}}
	policy := &api.RoutingPolicy{
		ObjectMeta: metav1.ObjectMeta{Namespace: r.namespace, Name: "db"},
		Spec:       api.RoutingPolicySpec{TargetRefs: []api.LocalPolicyTargetReference{{Name: "db"}}, Active: &api.ActiveCluster{Cluster: "us-east"}},
	}
	controllertest.Create(t, kube, policy)
	r.want("db", api.ConditionCallersFenced, metav1.ConditionFalse, api.ReasonBoundSelector, "db in us-east, primary in us-east", "not bound: db in us-west")
	east.BoundBypasses = nil
	r.want("db", api.ConditionCallersFenced, metav1.ConditionFalse, api.ReasonUnboundService, "db in us-west")
	west.UnboundBypass = false
	east.BoundBypasses = []string{serviceimport.DerivedName(federation.ServiceName{Namespace: r.namespace, Name: "db"})}
	r.want("db", api.ConditionCallersFenced, metav1.ConditionFalse, api.ReasonDirectConnections, "a fallback or a bypass: db in us-east")
	east.BoundBypasses = nil
	r.reconcile("db")
	if controllertest.Exists(t, kube, policy); meta.FindStatusCondition(policy.Status.Conditions, api.ConditionCallersFenced) != nil {
		t.Errorf("the condition is left: %+v", policy.Status.Conditions)
	}
}

func TestAPolicyReportsTheServicesThatBypassItsHolds(t *testing.T) {
	f := newFake()
	r := newRig(t, f)
	east := &federation.ServiceProperties{BoundBypasses: []string{"db"}}
	f.view.Exports = map[federation.ServiceName][]federation.Export{{Namespace: r.namespace, Name: "db"}: {{Cluster: "us-east", Properties: east}}}
	controllertest.Create(t, kube, &api.RoutingPolicy{
		ObjectMeta: metav1.ObjectMeta{Namespace: r.namespace, Name: "db"},
		Spec:       api.RoutingPolicySpec{TargetRefs: []api.LocalPolicyTargetReference{{Name: "db"}}, Failback: &api.Failback{Mode: api.FailbackManual}},
	})
	r.want("db", api.ConditionRulesApply, metav1.ConditionFalse, api.ReasonNoEffect, "db in us-east", "bind SERVICE --always")
	east.BoundBypasses = nil
	r.want("db", api.ConditionRulesApply, metav1.ConditionTrue, api.ReasonRulesApply)
}

func TestAPolicyReportsTheServicesThatBypassNear(t *testing.T) {
	f := newFake()
	r := newRig(t, f)
	east := &federation.ServiceProperties{BoundBypasses: []string{"web"}}
	f.view.Exports = map[federation.ServiceName][]federation.Export{
		{Namespace: r.namespace, Name: "web"}: {{Cluster: "us-east", Properties: east}}, {Namespace: r.namespace, Name: "db"}: {{Cluster: "us-east"}},
	}
	controllertest.Create(t, kube, &api.RoutingPolicy{
		ObjectMeta: metav1.ObjectMeta{Namespace: r.namespace, Name: "web"},
		Spec:       api.RoutingPolicySpec{TargetRefs: []api.LocalPolicyTargetReference{{Name: "web"}}, Near: []api.NearService{"db"}},
	})
	r.want("web", api.ConditionRulesApply, metav1.ConditionFalse, api.ReasonNoEffect, "is not near (web in us-east)", "bind SERVICE --always")
	east.BoundBypasses = nil
	r.want("web", api.ConditionRulesApply, metav1.ConditionTrue, api.ReasonRulesApply)
}
