package drain

import (
	"errors"
	"fmt"
	"slices"
	"time"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/condition"
	"github.com/causeway-mesh/causeway/controllers/runtime/publish"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/plan"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

const (
	// handover is the overlap allowed between consecutive drains. A drain that ends within this time after a scheduled drain
	// starts is treated as over when the scheduled one is evaluated.
	handover = 5 * time.Second
	remedy   = "create it again with spec.except to leave those services where they are, or with spec.force to drain anyway"
)

// obstacle explains why a drain cannot start or is unsafe. If reason is empty, the drain may proceed, and message is an optional warning.
type obstacle struct{ reason, message string }

// show sets the condition Safe.
func (o obstacle) show(drain *api.Drain) {
	switch list := &drain.Status.Conditions; {
	case o.reason != "":
		condition.False(list, api.ConditionSafe, o.reason, o.message, drain.Generation)
	case o.message != "":
		condition.Unknown(list, api.ConditionSafe, api.ReasonUnproved, o.message, drain.Generation)
	default:
		condition.True(list, api.ConditionSafe, api.ReasonProved, "checks or real calls have passed in every cluster that gains calls", drain.Generation)
	}
}

// lookFirst returns what prevents a drain from starting, if anything. It requests checks of the destination clusters
// and returns ReasonPending until they finish. It skips them if the drain is forced, or refused for another reason.
func (c *Controller) lookFirst(view *reconcile.View, drain *api.Drain, d federation.Drain) obstacle {
	looker, looks := c.engine.(publish.Looker)
	what := func() federation.Look {
		switch p, o := c.foresee(view, drain, d); {
		case o.reason != "" && o.reason != api.ReasonDestinationFails:
			return federation.Look{}
		case o.reason != "" && condition.Because(drain.Status.Conditions, api.ConditionActive, o.reason):
			return p.LookAgain()
		default:
			return p.Look()
		}
	}
	if looks && !drain.Spec.Force && !looker.Look("drain "+string(drain.UID), what) {
		return obstacleIn(plan.Plan{}, true)
	}
	_, o := c.foresee(view, drain, d)
	return o
}

// foresee predicts the effect of a drain from current data, without sending checks, and returns what prevents it, if
// anything. others are the drains that will have started before it.
func (c *Controller) foresee(view *reconcile.View, drain *api.Drain, d federation.Drain, others ...federation.Drain) (plan.Plan, obstacle) {
	forced := obstacle{message: "nothing was checked, because of spec.force"}
	switch {
	case view.UnknownPlace(d) != "":
		return plan.Plan{}, obstacle{api.ReasonUnknownPlace, unknownPlace(view, d)}
	case inForceBeside(view, drain)+len(others) >= federation.MaxDrains:
		return plan.Plan{}, obstacle{api.ReasonInvalid, fmt.Sprintf(
			"%d drains are in force, which is the limit, so nothing is drained: end one with `causewayctl undrain`, and create this one again", federation.MaxDrains)}
	case drain.Spec.Force && d.Zone == "":
		return plan.Plan{}, forced
	}
	p, err := c.engine.Plan(plan.Change{Drain: append(others, d), Undrain: overBy(view, drain)})
	switch {
	case errors.Is(err, plan.ErrUnknownZone):
		return p, obstacle{api.ReasonUnknownPlace, err.Error()}
	case drain.Spec.Force:
		return p, forced
	case errors.Is(err, engine.ErrNotLeading), errors.Is(err, engine.ErrNotDecided): // the leader has just changed
		return p, obstacle{api.ReasonPending, "waits until the drain's effect can be computed: " + err.Error()}
	case err != nil:
		return p, obstacle{api.ReasonInvalid, "the drain's effect cannot be computed, so nothing is drained; create it again with spec.force to drain anyway: " + err.Error()}
	}
	return p, obstacleIn(p, false)
}

// inForceBeside counts the other drains that will be in force when drain starts.
func inForceBeside(view *reconcile.View, drain *api.Drain) (n int) {
	over := overBy(view, drain)
	for _, held := range view.Drains {
		if held.Holds && held.ID != idOf(view, drain.Name) && !slices.Contains(over, held.ID) {
			n++
		}
	}
	return n
}

// overBy returns the active drains that will have ended when drain starts at spec.from, or within handover after that.
func overBy(view *reconcile.View, drain *api.Drain) (out []federation.PolicyID) {
	for _, held := range view.Drains {
		if drain.Spec.From != nil && !held.Ends.IsZero() && held.Ends.Before(drain.Spec.From.Add(handover)) {
			out = append(out, held.ID)
		}
	}
	return out
}

// obstacleIn puts the decision on a drain into the words of its conditions.
func obstacleIn(p plan.Plan, looking bool) obstacle {
	switch d := p.Decide(federation.MoveDrain, looking); {
	case d.Action == federation.MoveWait:
		return obstacle{api.ReasonPending, d.Why}
	case d.Action != federation.MoveRefuse:
		return obstacle{message: d.Why}
	case !d.Stranded:
		return obstacle{api.ReasonDestinationFails, d.Why + ": nothing is drained; repair that, and repeat a drill that found it with real calls, or " + remedy}
	case p.ZoneObstacle() != "":
		return obstacle{api.ReasonHomeless, d.Why + "; nothing is drained; create it again with spec.force to drain anyway"}
	default:
		return obstacle{api.ReasonHomeless, d.Why + "; nothing is drained; " + remedy}
	}
}
