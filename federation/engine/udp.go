package engine

import (
	"reflect"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// SetUDPEndpoints replaces the endpoints of one local service's UDP ports, by port number. Call it
// before SetEndpoints, after which the service counts as looked up. RemoveEndpoints forgets them.
func (e *Engine) SetUDPEndpoints(svc federation.ServiceName, ports map[uint16]PortEndpoints) {
	e.mu.Lock()
	defer e.mu.Unlock()
	switch held := e.localUDP[svc]; {
	case len(held)+len(ports) == 0 || reflect.DeepEqual(held, ports):
		return
	case len(ports) == 0:
		delete(e.localUDP, svc)
	default:
		e.localUDP[svc] = ports
	}
	e.offered = nil
	e.touch()
}

// endpoints are those of one local port; the caller holds mu.
func (e *Engine) endpoints(port federation.ServicePort) PortEndpoints {
	if port.Protocol == federation.UDP {
		return e.localUDP[port.Service][port.Port]
	}
	return e.local[port.Service][port.Port]
}

// GatewaysLackUDP says that this cluster has gateways that take new clients, and that none of them
// carries UDP. It is false while there is no gateway to ask.
func (v *View) GatewaysLackUDP() bool { return lackUDP(v.Gateways) }

// gatewaysLackUDP is View.GatewaysLackUDP once a new leader has heard its gateways; the caller holds mu.
func (e *Engine) gatewaysLackUDP(now time.Duration) bool {
	return !e.unheard(now) && lackUDP(e.gatewayViews(now))
}

func lackUDP(gateways []GatewayView) bool {
	inUse := func(g GatewayView) bool { return g.Connected && !g.Draining }
	return slices.ContainsFunc(gateways, inUse) &&
		!slices.ContainsFunc(gateways, func(g GatewayView) bool { return inUse(g) && g.CarriesUDP })
}
