package reconcile

import (
	"net/netip"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// GatewayView is one of our own gateway replicas.
type GatewayView struct {
	table.GatewayReport
	GatewayState
	// Age is the time since its last report, Gone since its stream ended (0 while
	// connected).
	Age, Gone time.Duration
}

// GatewayState is what the operator concludes about one of its gateways.
type GatewayState struct {
	Connected bool
	// Silent says that its heartbeats have stopped while another gateway's go on. The stream of
	// a gateway whose node has died stays Connected for some seconds more.
	Silent bool `json:",omitempty"`
	// Starting says that it is new, and has yet to reach a peer that another gateway of this cluster reaches.
	Starting bool `json:",omitempty"`
	// Isolated says that it reaches no peer while another gateway of this cluster does.
	Isolated bool `json:",omitempty"`
	// Zone is that of its node. Drained says that the zone is out of use, and that another gateway takes its clients.
	Zone    federation.Zone `json:",omitempty"`
	Drained bool            `json:",omitempty"`
}

// Addresses are the IPs on which the gateway's egress ports listen.
func (g GatewayView) Addresses() []netip.Addr {
	texts := g.LocalIPs
	if texts == nil {
		texts = []string{g.Local}
	}
	var out []netip.Addr
	for _, text := range texts {
		if address, err := netip.ParseAddr(text); err == nil {
			out = append(out, address.Unmap())
		}
	}
	return out
}
