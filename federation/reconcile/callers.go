package reconcile

import (
	"slices"

	"github.com/causeway-mesh/causeway/federation"
)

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

// Absent are the other members that have no connection to one of our gateways, although they or their
// gateways are not known to be down. It is nil for a gateway that does not tell, is gone or is going.
func (v *View) Absent(g GatewayView) []federation.ClusterName {
	if g.Callers == nil || !g.Connected || g.Draining {
		return nil
	}
	calls := func(g GatewayView, name federation.ClusterName) bool {
		_, found := slices.BinarySearch(g.Callers, name)
		return found && g.Connected
	}
	var out []federation.ClusterName
	for _, m := range v.Members {
		down := m.Verdict.Kind == federation.ClusterDown || m.Verdict.Kind == federation.GatewayDown
		if m.Self || calls(g, m.Name) {
			continue
		}
		if !down || slices.ContainsFunc(v.Gateways, func(other GatewayView) bool { return calls(other, m.Name) }) {
			out = append(out, m.Name)
		}
	}
	return out
}
