package federation

import (
	"cmp"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation/engine"
)

// WithMembers has c write the condition MembersAccepted, and returns c. result returns nil while there is none.
func (c *Controller) WithMembers(result func() *metav1.Condition) *Controller {
	c.membersResult = result
	return c
}

// declared writes the condition MembersAccepted. It returns what that means for Ready, which is nothing for an old manifest.
func (c *Controller) declared(f *api.MeshFederation, v *engine.View) (unready finding) {
	if !declares(f) || c.membersResult == nil {
		meta.RemoveStatusCondition(&f.Status.Conditions, api.ConditionMembersAccepted)
		return finding{}
	}
	found := finding{pending: true, reason: api.ReasonPending, message: "waits for the policy store"}
	// The last leader's result stays until there is a new one.
	if r := cmp.Or(c.membersResult(), meta.FindStatusCondition(f.Status.Conditions, api.ConditionMembersAccepted)); r != nil && r.ObservedGeneration == f.Generation {
		found = findingOf(r)
	}
	found.write(f, api.ConditionMembersAccepted)
	if found.ok || found.reason == api.ReasonOutdated || v.NoAuthor {
		return finding{}
	}
	found.message = api.ConditionMembersAccepted + ": " + found.message
	return found
}

func findingOf(c *metav1.Condition) finding {
	return finding{ok: c.Status == metav1.ConditionTrue, pending: c.Status == metav1.ConditionUnknown, reason: c.Reason, message: c.Message}
}
