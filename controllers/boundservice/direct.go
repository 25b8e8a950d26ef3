package boundservice

import (
	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

// AnnotationDirect is on an import's derived Service while callers may hold connections that they made past the gateways,
// during a fallback or a bypass. No fence ends those. It lists the pods that they lead to, as name/UID with commas, and
// "*" for any others. The operator removes a pod that has ended, and a user the annotation after restarting the callers.
const AnnotationDirect = api.GroupName + "/direct-connections"
