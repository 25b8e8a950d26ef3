package check

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

// checkManifests says whether the cluster's manifest is safe to apply again, and still describes the federation.
func checkManifests(j judge) (out []Result) {
	add := func(check id, kind string) {
		switch c := conditionOf(j.federation, kind); {
		case c == nil:
		case c.Status == metav1.ConditionFalse:
			r := check.warn("%s", c.Message).fix("Change the values as the message says: docs/reference/gitops.md#declared-members")
			// An upgrade alone must not fail the --strict of an installation that declares nothing.
			r.Advisory = len(j.federation.Spec.Members) == 0
			out = append(out, r)
		default:
			out = append(out, checkCondition(j, check, kind))
		}
	}
	add(reference, api.ConditionSafeToRebuild)
	add(declaredMembers, api.ConditionMembersAccepted)
	return out
}
