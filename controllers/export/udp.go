package export

import (
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// udpEngine is an Engine that serves UDP ports, as federation/engine's does.
type udpEngine interface {
	SetUDPEndpoints(federation.ServiceName, map[uint16]reconcile.PortEndpoints)
}

var _ udpEngine = (*engine.Engine)(nil)

// udpEndpoints tells the engine what stands behind a service's UDP ports. The PROXY protocol and
// the limit on connections are for TCP: a flow outlives its last datagram, so a count of flows says
// little about an endpoint's load.
func (c *Controller) udpEndpoints(name federation.ServiceName, service *corev1.Service, list []discoveryv1.EndpointSlice, one capacity, awaited int) {
	e, ok := c.engine.(udpEngine)
	if !ok {
		return
	}
	ports := collectProtocol(service, list, corev1.ProtocolUDP)
	for number, p := range ports {
		p.Total += awaited
		p.Weight, p.HostNetwork = one.weight, c.onHostNetwork(list)
		ports[number] = p
	}
	e.SetUDPEndpoints(name, ports)
}
