package policy

import (
	"errors"
	"testing"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/finalizer"
)

func TestOnlyAResidencyThatTheFinalizerHasLeftCountsAsSwept(t *testing.T) {
	for want, failure := range []error{nil, errors.New("away")} {
		f := newFake()
		r := newRig(t, f)
		r.create("p", "us-east")
		r.edit("p", func(p *api.RoutingPolicy) {
			p.Spec.Residency = &api.Residency{DeniedRegions: []api.RegionName{"us-west"}}
		})
		r.reconcile("p")
		before := f.view.Policies
		r.delete("p")
		f.err, r.at = failure, r.get("p").DeletionTimestamp.Add(finalizer.WithdrawWithin)
		r.reconcile("p")
		f.err, f.view.Policies = nil, before // a view lags behind the store
		r.reconcile("p")
		if got := r.Swept(r.namespace); len(got) != want || len(f.view.Policies) > 0 {
			t.Errorf("after the finalizer got %v, %v count as swept and %d policies are left", failure, got, len(f.view.Policies))
		}
	}
}
