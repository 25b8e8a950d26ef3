package drain

import (
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/condition"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// progressEvery is how often an active drain's conditions Empty and Safe are brought up to date.
const progressEvery = time.Second

const unseen = "calls that pass no gateway are not seen: those to a plain or bypassed Service, and to pods over a flat network"

// showProgress reports whether the drain is active. If so, it updates the conditions Empty and Safe. Otherwise it removes Empty.
func showProgress(view *reconcile.View, drain *api.Drain) bool {
	list := &drain.Status.Conditions
	if !meta.IsStatusConditionTrue(*list, api.ConditionActive) {
		meta.RemoveStatusCondition(list, api.ConditionEmpty)
		return false
	}
	progress := explain.Drain{Unknown: []string{"no member has answered yet"}}
	if held := inForce(view, valueOf(view.Self, drain)); held != nil {
		progress = view.DrainProgress(*held)
	}
	switch {
	case progress.Empty:
		condition.True(list, api.ConditionEmpty, api.ReasonNothingLeft, "no share, call or connection is left; "+unseen, drain.Generation)
	case progress.Stays != "" && len(progress.Left)+len(progress.Unknown) == 0:
		condition.False(list, api.ConditionEmpty, api.ReasonCannotLeave, progress.Stays, drain.Generation)
	case progress.Stays != "" || len(progress.Left) > 0:
		condition.False(list, api.ConditionEmpty, api.ReasonTrafficLeft, progress.Progress(), drain.Generation)
	default:
		condition.Unknown(list, api.ConditionEmpty, api.ReasonUnanswered, progress.Progress(), drain.Generation)
	}
	if worse := progress.Worse; len(worse) > 0 {
		obstacle{api.ReasonCallersFareWorse, strings.Join(worse[:min(len(worse), 3)], "; ") + ": `causewayctl undrain` brings them back"}.show(drain)
	} else if condition.Because(*list, api.ConditionSafe, api.ReasonCallersFareWorse) {
		obstacle{message: "callers fared worse for a time, and no longer report that"}.show(drain)
	}
	return true
}

// inForce returns the drain in effect that equals d, whichever cluster published it, or nil.
func inForce(view *reconcile.View, d federation.Drain) *reconcile.HeldDrain {
	for i, held := range view.Drains {
		if d.ID.Origin = held.ID.Origin; held.Holds && same(held.Drain, d) {
			return &view.Drains[i]
		}
	}
	return nil
}

// notable returns the conditions whose changes are emitted as events. It omits traffic that is still leaving and passed
// checks, which need no warning. It also omits Safe for a refused drain, because the event for Active already reports the
// refusal.
func notable(drain *api.Drain) []metav1.Condition {
	return slices.DeleteFunc(slices.Clone(drain.Status.Conditions), func(c metav1.Condition) bool {
		return c.Reason == api.ReasonTrafficLeft || c.Reason == api.ReasonProved || c.Type == api.ConditionSafe && refused(drain)
	})
}
