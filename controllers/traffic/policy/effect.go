package policy

import (
	"math"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/condition"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// maxClashes is how many clashes a condition spells out.
const maxClashes = 3

// warnIneffective sets the condition RulesApply, which warns about rules that have no effect for some service or caller.
func (c *Controller) warnIneffective(view *reconcile.View, policy *api.RoutingPolicy, want federation.Policy) {
	list := &policy.Status.Conditions
	meta.RemoveStatusCondition(list, "KeepsBroaderRules")          // stored objects may have it
	if want.Order = uint64(policy.Status.Order); want.Order == 0 { //nolint:gosec // the store's number
		want.Order = math.MaxUint64 // it is not published yet, and will come last
	}
	var clashes []string
	policies, exports := c.overlapping(view, &want)
	for service, ruling := range routing.Rulings(&want, policies, exports) {
		clashes = append(clashes, ruling.Clashes(service, want.ID)...)
	}
	reason, warnings := api.ReasonNoEffect, append(routing.Ineffective(&want, view.Registered(), view.Exports), pastHolds(view, &want)...)
	if len(clashes) > 0 {
		reason, warnings = api.ReasonSettingsClash, slices.Insert(warnings, 0, federation.Abridge(clashes, "; ", maxClashes))
	}
	switch {
	case len(warnings) > 0:
		condition.False(list, api.ConditionRulesApply, reason, strings.Join(warnings, "; "), policy.Generation)
	case want.NeedsMoves() || want.HTTP.NeedsSessions() || len(want.Near) > 0:
		condition.True(list, api.ConditionRulesApply, api.ReasonRulesApply, "each of these rules has an effect", policy.Generation)
	default:
		meta.RemoveStatusCondition(list, api.ConditionRulesApply)
	}
}
