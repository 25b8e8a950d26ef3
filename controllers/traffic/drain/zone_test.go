package drain

import (
	"fmt"
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation/decide/plan"
)

func TestAZoneIsDrainedUnlessItIsUnknownOrTheLast(t *testing.T) {
	last := plan.Plan{Zones: []plan.DrainedZone{{Obstacle: "z1 is the last zone"}}}
	for name, c := range map[string]struct {
		plan         plan.Plan
		err          error
		force        bool
		reason, says string
	}{
		"one of several":      {reason: api.ReasonDraining, says: "zone z1 of cluster us-east"},
		"the last":            {plan: last, reason: api.ReasonHomeless, says: "z1 is the last zone"},
		"the last, by force":  {plan: last, force: true, reason: api.ReasonDraining},
		"unknown, with force": {err: fmt.Errorf("%w: known zones: z2", plan.ErrUnknownZone), force: true, reason: api.ReasonUnknownPlace, says: "known zones: z2"},
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			r.otherwise, r.planErr = c.plan, c.err
			d := r.ask(api.DrainSpec{Zone: &api.DrainedZone{Name: "z1", Cluster: "us-east"}, Force: c.force})
			r.look(d)
			status := metav1.ConditionFalse
			if c.reason == api.ReasonDraining {
				status = metav1.ConditionTrue
			}
			r.want(d, status, c.reason, c.says)
		})
	}
}
