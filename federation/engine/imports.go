package engine

import (
	"net/netip"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/routing"
)

// SetPodEgressPorts replaces the egress ports that lead to single pods of headless services. Call
// it before the first SetEgressPorts, after which tables go out.
func (e *Engine) SetPodEgressPorts(ports map[routing.PodPort]uint16) {
	e.mu.Lock()
	defer e.mu.Unlock()
	e.podEgress = ports
	e.touch()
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

// ChangedServices lists the services whose exports differ from an earlier View's, and those for
// which a move is or was advised. all says that something has changed that may concern every service.
func (v *View) ChangedServices(since *View) (services []federation.ServiceName, all bool) {
	now, then := *v, *since
	now.Exports, then.Exports = nil, nil
	if !sameMaterial(&now, &then) {
		return nil, true
	}
	for name, exports := range v.Exports {
		// The policy store replaces a list that changes, and never writes to it.
		if was := since.Exports[name]; len(was) != len(exports) || len(was) > 0 && &was[0] != &exports[0] {
			services = append(services, name)
		}
	}
	for name := range since.Exports {
		if _, still := v.Exports[name]; !still {
			services = append(services, name)
		}
	}
	for _, view := range []*View{since, v} {
		for port, d := range view.Decisions {
			if d.Advised {
				services = append(services, port.Service)
			}
		}
	}
	return services, false
}
