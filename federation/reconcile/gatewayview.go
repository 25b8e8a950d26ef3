package reconcile

import (
	"net/netip"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/table"
)

// GatewayView is one of our own gateway replicas.
type GatewayView struct {
	table.GatewayReport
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
	// Age is the time since its last report, Gone since its stream ended (0 while
	// connected).
	Age, Gone time.Duration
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

// GatewayFamilies are the IP families of which this cluster's gateways have an address, the
// primary one first. It is nil while no gateway is known, or one does not list its addresses.
func (v *View) GatewayFamilies() []federation.IPFamily {
	var out []federation.IPFamily
	for _, g := range v.Gateways {
		if g.LocalIPs == nil {
			return nil
		}
		for _, address := range g.Addresses() {
			if family := federation.FamilyOf(address); !slices.Contains(out, family) {
				out = append(out, family)
			}
		}
	}
	return out
}

// PeerAddresses are the gateway addresses that the other members have registered.
func (v *View) PeerAddresses() (out []string) {
	for _, m := range v.Members {
		for _, g := range m.Gateways {
			if !m.Self {
				out = append(out, g.Address)
			}
		}
	}
	return out
}
