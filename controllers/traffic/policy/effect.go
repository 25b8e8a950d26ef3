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
	meta.RemoveStatusCondition(list, "KeepsBroaderRules")          // release 0.9.0 has left it in stored objects
	if want.Order = uint64(policy.Status.Order); want.Order == 0 { //nolint:gosec // the store's number
		want.Order = math.MaxUint64 // it is not published yet, and will come last
	}
	var clashes []string
	inherits := false
	policies, exports := c.overlapping(view, &want)
	for service, ruling := range routing.Rulings(&want, policies, exports) {
		clashes = append(clashes, ruling.Clashes(service, want.ID)...)
		inherits = inherits || ruling.Inherits()
	}
	reason, warnings := api.ReasonNoEffect, append(routing.Ineffective(&want, view.Registered(), view.Exports), pastHolds(view, &want)...)
	if old := withoutInheritance(view); inherits && len(old) > 0 {
		reason, warnings = api.ReasonNotInherited, slices.Insert(warnings, 0, "the callers in "+federation.Abridge(old, ", ", maxRefusers)+
			" follow only a service's most specific policy, and inherit no setting, until you upgrade Causeway there")
	}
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

// withoutInheritance lists the members whose operators follow one policy for each service.
func withoutInheritance(view *reconcile.View) (out []federation.ClusterName) {
	for m := range view.Registered() {
		if m.InstanceID != "" && m.Level < federation.LevelInheritance {
			out = append(out, m.Name)
		}
	}
	return out
}
