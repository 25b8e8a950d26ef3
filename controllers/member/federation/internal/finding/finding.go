// Package finding is how the parts of controllers/member/federation report a condition of the MeshFederation.
// It is pure, and leaves patching the status to the controller.
package finding

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/condition"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// maxText bounds a text from outside the operator, in bytes.
const maxText = 512

// Finding is a condition without its type. The zero value means that a step has nothing to report.
type Finding struct {
	// OK stands for the status True, and Pending for Unknown. With neither, the status is False.
	OK, Pending     bool
	Reason, Message string
}

// True reports success.
func True(reason, message string) Finding { return Finding{OK: true, Reason: reason, Message: message} }

// False reports a fault.
func False(reason, message string) Finding { return Finding{Reason: reason, Message: message} }

// Unknown reports that there is no result yet.
func Unknown(reason, message string) Finding {
	return Finding{Pending: true, Reason: reason, Message: message}
}

// Pending returns a Finding with the status Unknown and the reason Pending.
func Pending(message string) Finding { return Unknown(api.ReasonPending, message) }

// Removed returns a False Finding which says that this cluster was removed from the federation.
func Removed(v *reconcile.View) Finding { return False(api.ReasonRemoved, v.NameConflict) }

// Of converts a Kubernetes condition to a Finding.
func Of(c *metav1.Condition) Finding {
	return Finding{OK: c.Status == metav1.ConditionTrue, Pending: c.Status == metav1.ConditionUnknown, Reason: c.Reason, Message: c.Message}
}

// Write sets the condition of the type kind in f's status. It does not call the API server.
func (r Finding) Write(f *api.MeshFederation, kind string) {
	set := condition.False
	switch {
	case r.OK:
		set = condition.True
	case r.Pending:
		set = condition.Unknown
	}
	set(&f.Status.Conditions, kind, r.Reason, r.Message, f.Generation)
}

// Truncate shortens a text from outside the operator, such as a peer's error, for use in the status.
func Truncate(s string) string { return s[:min(len(s), maxText)] }
