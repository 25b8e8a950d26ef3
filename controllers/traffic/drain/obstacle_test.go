package drain

import (
	"context"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/runtime/condition"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/plan"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

func (r *rig) window(spec api.DrainSpec) *api.Drain {
	spec.From, spec.For = &metav1.Time{Time: r.at.Add(time.Hour)}, &metav1.Duration{Duration: time.Hour}
	d := r.ask(spec)
	r.t.Cleanup(func() { _ = kube.Status().Patch(context.WithoutCancel(r.t.Context()), d, noConditions) }) // other tests plan beside no window
	return d
}

var noConditions = client.RawPatch(types.MergePatchType, []byte(`{"status":{"conditions":null}}`))

// blocked makes the plan of each drain one that covers an active cluster.
func (r *rig) blocked() {
	drains := []federation.Drain{{Region: "us-east"}}
	r.otherwise, _ = r.Plan(plan.Change{Drain: drains})
	r.otherwise.Drains, r.otherwise.Services[0].Consumers[0].After.Active = drains, "eu-west"
}

func TestAWindowWarnsWhileItWaitsAndIsTriedUntilItsEnd(t *testing.T) {
	r := newRig(t)
	r.blocked()
	d, command := r.window(api.DrainSpec{Cluster: "eu-west"}), r.ask(api.DrainSpec{Cluster: "eu-west", For: &metav1.Duration{Duration: 9 * time.Hour}})
	r.want(d, metav1.ConditionFalse, api.ReasonScheduled)
	controllertest.Want(t, d.Status.Conditions, api.ConditionReady, metav1.ConditionTrue, api.ReasonScheduled)
	controllertest.Want(t, d.Status.Conditions, api.ConditionSafe, metav1.ConditionFalse, api.ReasonHomeless, "causewayctl promote")

	old := r.window(api.DrainSpec{Cluster: "eu-west"}) // as stored drains may be
	condition.False(&old.Status.Conditions, api.ConditionActive, api.ReasonHomeless, "no home", old.Generation)
	if err := kube.Status().Update(t.Context(), old); err != nil {
		t.Fatal(err)
	}
	r.at = r.at.Add(time.Hour)
	r.want(d, metav1.ConditionFalse, api.ReasonHomeless, "tried again")
	r.want(command, metav1.ConditionFalse, api.ReasonHomeless)
	r.at, r.otherwise = r.at.Add(planEvery), plan.Plan{}
	r.want(d, metav1.ConditionTrue, api.ReasonDraining)
	r.want(command, metav1.ConditionFalse, api.ReasonHomeless)
	r.want(old, metav1.ConditionFalse, api.ReasonHomeless)
}

func TestAWindowIsPlannedWithoutTheOneThatEndsAsItBegins(t *testing.T) {
	r := newRig(t)
	d := r.window(api.DrainSpec{Cluster: "eu-west"})
	for name, ends := range map[string]time.Time{"before": d.Spec.From.Add(time.Second), "overlapping": d.Spec.From.Add(time.Minute), "endless": {}} {
		r.view.Drains = append(r.view.Drains, reconcile.HeldDrain{Drain: federation.Drain{ID: federation.PolicyID{Name: name}}, Ends: ends})
	}
	if got := overBy(r.View(), d); len(got) != 1 || got[0].Name != "before" {
		t.Errorf("over by then: %v", got)
	}
}

func TestADrainNamesAndChecksItsExceptions(t *testing.T) {
	r := newRig(t)
	spec := api.DrainSpec{Cluster: "eu-west", Force: true, Except: &[]api.DrainedService{{Namespace: "shop", Name: "db"}}}
	r.want(r.ask(spec), metav1.ConditionTrue, api.ReasonDraining, "except shop/db")
	(*spec.Except)[0].Name = "db,shop"
	r.want(r.ask(spec), metav1.ConditionFalse, api.ReasonInvalid, "spec.except")
}
