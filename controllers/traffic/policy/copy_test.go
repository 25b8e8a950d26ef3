package policy

import (
	"fmt"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/yaml"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/runtime/condition"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

func TestACopySaysWhetherItEqualsAnAuthors(t *testing.T) {
	f := newFake()
	r := newRig(t, f)
	r.create("order", "us-east")
	if seen := r.get("order").Status.ObservedGeneration; seen != -1 {
		t.Errorf("before the operator has looked, kstatus reads the generation %d", seen)
	}
	f.view.NoAuthor, f.view.Authors = true, []federation.ClusterName{"paris"}
	r.want("order", api.ConditionReady, metav1.ConditionTrue, api.ReasonNotInForce, "the authors are paris")
	original, _ := Wanted("paris", r.get("order"))
	f.view.Policies = []*reconcile.HeldPolicy{hold(original)}
	r.want("order", api.ConditionReady, metav1.ConditionTrue, api.ReasonCopy, "paris")
	r.order("order", "us-west")
	r.want("order", api.ConditionReady, metav1.ConditionTrue, api.ReasonNotInForce, "differs from the RoutingPolicy "+r.namespace+"/order of cluster paris")
	r.want("order", api.ConditionAccepted, metav1.ConditionFalse, api.ReasonForbidden)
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

func TestAPolicyThatIsMerelyNotInForceIsReady(t *testing.T) {
	const (
		db       = "targetRefs: [{name: db}], "
		all      = "targetSelector: {}, "
		changed  = "maxRecordAge: 5m, "
		aged     = "maxRecordAge: 1m, "
		resident = "regions: [us-east], residency: {allowedRegions: [us-east]}, "
		fenced   = "active: {cluster: us-east, promotion: 1}, "
	)
	for name, c := range map[string]struct {
		// theirs is the spec that us-east has published under theirName, and ours that of the policy "db" here.
		theirName, theirs, ours string
		// inAuthor and inMember say whether ours is Ready.
		inAuthor, inMember bool
	}{
		"a canary":                       {"db", db, db + changed, true, true},
		"an overridden default":          {"other", db + aged, all + changed, true, true},
		"a default with a new residency": {"other", db + aged + "regions: [us-west]", all + changed + resident, true, false},
		"a conflict":                     {"other", db + aged, db + changed, false, false},
		"an unknown region":              {"db", db, db + "regions: [mars]", false, false},
		"an unknown cluster":             {"db", db, db + "clusters: [mars]", false, false},
		"the same residency":             {"db", db + resident, db + changed + resident, true, true},
		"a new residency":                {"db", db, db + changed + resident, true, false},
		"a looser residency":             {"db", db + resident, db + changed + "residency: {allowedRegions: [us-east, us-west]}", true, false},
		"a residency for more targets":   {"db", db + resident, "targetRefs: [{name: db}, {name: cart}], " + changed + resident, true, false},
		"the same fence":                 {"db", db + fenced, db + changed + fenced, true, true},
		"a new fence":                    {"db", db, db + "active: {cluster: us-west}", false, false},
		"a promotion":                    {"db", db + fenced, db + "active: {cluster: us-west, promotion: 2}", false, false},
		"a paused fence":                 {"db", db + "active: {cluster: us-east, paused: true}", db + changed + "active: {cluster: us-east, paused: true}", false, false},
	} {
		for author, ready := range map[bool]bool{true: c.inAuthor, false: c.inMember} {
			t.Run(fmt.Sprintf("%s/author=%t", name, author), func(t *testing.T) {
				f := newFake()
				r := newRig(t, f)
				object := func(name, spec string) *api.RoutingPolicy {
					p := &api.RoutingPolicy{ObjectMeta: metav1.ObjectMeta{Namespace: r.namespace, Name: name}}
					if err := yaml.UnmarshalStrict([]byte("{"+spec+"}"), &p.Spec); err != nil {
						t.Fatal(err)
					}
					return p
				}
				theirs, _ := Wanted("us-east", object(c.theirName, c.theirs))
				f.view.NoAuthor, f.view.Policies = !author, []*reconcile.HeldPolicy{hold(theirs)}
				f.view.Exports = map[federation.ServiceName][]federation.Export{
					{Namespace: r.namespace, Name: "db"}: {{Cluster: "us-east", Fence: federation.Fence{State: federation.FenceHeld, Term: 1}}},
				}
				for i := range f.view.Members {
					f.view.Members[i].Present = true
				}
				controllertest.Create(t, kube, object("db", c.ours))
				r.reconcile("db")
				accepted := meta.FindStatusCondition(r.get("db").Status.Conditions, api.ConditionAccepted)
				if r.want("db", api.ConditionAccepted, metav1.ConditionFalse, accepted.Reason); ready {
					r.want("db", api.ConditionReady, metav1.ConditionTrue, api.ReasonNotInForce, "not in force: "+accepted.Message)
				} else {
					r.want("db", api.ConditionReady, metav1.ConditionFalse, accepted.Reason)
				}
			})
		}
	}
}
