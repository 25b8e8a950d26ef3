package boundservice

import (
	"fmt"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

// AnnotationDirect is on an import's derived Service while callers may hold connections that they made past the gateways,
// before the binding, or in a fallback or a bypass. No fence ends those. It lists the pods that they lead to, as name/UID with commas, and
// "*" for any others. The operator removes a pod that has ended, and a user the annotation after restarting the callers.
const AnnotationDirect = api.GroupName + "/direct-connections"

// EndDirect is the step that removes AnnotationDirect from a derived Service, as a clause.
func EndDirect(namespace, derived string) string {
	return fmt.Sprintf("restart the callers that keep a pool, and then run `kubectl --namespace %s annotate service %s %s-`", namespace, derived, AnnotationDirect)
}
