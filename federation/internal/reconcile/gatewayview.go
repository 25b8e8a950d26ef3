package reconcile

import (
	"net/netip"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/routing"
)

// GatewayView is one of our own gateway replicas.
type GatewayView struct {
	routing.GatewayReport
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

// GatewaysLackUDP says that this cluster has gateways that take new clients, and that none of them
// carries UDP. It is false while there is no gateway to ask.
func (v *View) GatewaysLackUDP() bool { return lackUDP(v.Gateways) }

func lackUDP(gateways []GatewayView) bool {
	inUse := func(g GatewayView) bool { return g.Connected && !g.Draining }
	return slices.ContainsFunc(gateways, inUse) &&
		!slices.ContainsFunc(gateways, func(g GatewayView) bool { return inUse(g) && g.CarriesUDP })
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
