package drain

import (
	"fmt"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

func TestADrainBeyondTheLimitIsRefusedForGood(t *testing.T) {
	for _, force := range []bool{false, true} {
		r := newRig(t)
		for i := range federation.MaxDrains - 1 {
			other := federation.Drain{ID: federation.PolicyID{Origin: "us-east", Name: fmt.Sprint(i)}}
			r.view.Drains = append(r.view.Drains, reconcile.HeldDrain{Drain: other, Holds: true})
		}
		last, beyond := r.ask(api.DrainSpec{Cluster: "eu-west", Force: force}), r.ask(api.DrainSpec{Cluster: "eu-west", Force: force})
		r.want(last, metav1.ConditionTrue, api.ReasonDraining)
		r.want(beyond, metav1.ConditionFalse, api.ReasonInvalid, "256 drains", "undrain")
		if n := len(r.view.Drains); n != federation.MaxDrains {
			t.Errorf("the store has %d drains", n)
		}
		r.view.Drains = nil
		r.want(beyond, metav1.ConditionFalse, api.ReasonInvalid)
	}
}
