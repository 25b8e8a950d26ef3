package reconcile

import "github.com/causeway-mesh/causeway/federation"

// noCallers says that no peer has a connection to any gateway of this cluster. That takes a report from
// every registered gateway: one that a new leader has not heard yet, or that does not tell, may have callers.
func (all Gateways) noCallers(registered []federation.GatewayAddress) bool {
	for _, a := range registered {
		if !all[a.Instance].Connected {
			return false
		}
	}
	none := false
	for r := range all.connected() {
		if none = r.Callers != nil && len(r.Callers) == 0; !none {
			return false
		}
	}
	return none
}
