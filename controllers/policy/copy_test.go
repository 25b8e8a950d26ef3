package policy

import (
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/condition"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/engine"
)

func TestACopyIsReadyWhileItEqualsAnAuthors(t *testing.T) {
	f := newFake()
	r := newRig(t, f)
	r.create("order", "us-east")
	if seen := r.get("order").Status.ObservedGeneration; seen != -1 {
		t.Errorf("before the operator has looked, kstatus reads the generation %d", seen)
	}
	f.view.NoAuthor, f.view.Authors = true, []federation.ClusterName{"paris"}
	r.want("order", api.ConditionReady, metav1.ConditionFalse, api.ReasonForbidden, "the authors are paris")
	original, _ := Wanted("paris", r.get("order"))
	f.view.Policies = []*engine.HeldPolicy{hold(original)}
	r.want("order", api.ConditionReady, metav1.ConditionTrue, api.ReasonCopy, "paris")
	r.order("order", "us-west")
	r.want("order", api.ConditionReady, metav1.ConditionFalse, api.ReasonForbidden, "differs from the RoutingPolicy "+r.namespace+"/order of cluster paris")
	if f.order != 0 {
		t.Error("a copy was published")
	}
}

func TestAFounderThatMayBeASecondOnePublishesNoFence(t *testing.T) {
	f := newFake()
	f.view.NoNewFence = "the cause"
	r := newRig(t, f)
	r.create("db")
	r.want("db", api.ConditionReady, metav1.ConditionTrue, api.ReasonAccepted)
	r.edit("db", func(p *api.RoutingPolicy) { p.Spec.Active = &api.ActiveCluster{Cluster: "us-east", Promotion: 1} })
	r.want("db", api.ConditionReady, metav1.ConditionFalse, api.ReasonVotersUnknown, "the cause")
}

func TestReadyWaitsForTheActiveClusterAndTheRollout(t *testing.T) {
	for _, phase := range []api.ActivePhase{api.ActiveOpen, api.ActiveClosing, api.ActivePaused, api.ActiveUnavailable} {
		for _, rollout := range []*api.RolloutStatus{nil, {Phase: "Completed", Generation: 1}, {Phase: "Completed"}, {Phase: "Progressing"}, {Phase: "RolledBack"}} {
			p := &api.RoutingPolicy{Spec: api.RoutingPolicySpec{Active: &api.ActiveCluster{}, Rollout: &api.Rollout{}}}
			p.Status.Active, p.Status.Rollout, p.Status.History = &api.ActiveStatus{Phase: phase}, rollout, history(federation.Policy{}, 0)
			condition.True(&p.Status.Conditions, api.ConditionAccepted, api.ReasonAccepted, "", 0)
			held(&p.Status, 0)
			summarize(p)
			want := phase == api.ActiveOpen && rollout != nil && rollout.Phase == "Completed" && rollout.Generation == 0
			if meta.IsStatusConditionTrue(p.Status.Conditions, api.ConditionReady) != want {
				t.Errorf("%s, %+v: %+v", phase, rollout, p.Status.Conditions)
			}
		}
	}
}
