package export

import (
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// AskedResidency is the residency rule in a ServiceExport's annotations. One that cannot be read allows no cluster.
func AskedResidency(annotations map[string]string) federation.Residency {
	asked, _ := residency(annotations, &reconcile.View{})
	return asked
}
