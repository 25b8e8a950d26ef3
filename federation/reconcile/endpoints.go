package reconcile

import (
	"math"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// PortEndpoints are the endpoints of one port of a local service.
type PortEndpoints struct {
	Ready []string // "ip:port", sorted
	Total int
	// Terminating are those that terminate but still serve; sorted. Beside a ready one they get only their own sessions.
	Terminating []string
	// Pods are a headless service's endpoints, ready or not, by the pod's name.
	Pods map[string]string
	// Names are those of the pods behind Ready, by "ip:port", where the slices tell them. They never leave the cluster.
	Names map[string]string `json:"-"`
	// Zones splits the counts by zone, by name; endpoints without a zone are in none.
	Zones []federation.ZoneCount
	// ByZone splits Ready by zone; endpoints without a zone are in none.
	ByZone map[federation.Zone][]string
	// Weight is the capacity of one endpoint; 0 is read as 1.
	Weight uint32
	// Connections is how many one endpoint can take at a time; 0 is not stated.
	Connections uint32
	// ProxyProtocol is set when the endpoints want a PROXY protocol header from gateways.
	ProxyProtocol bool
	// Check is the export's health check and PrimaryCheck its primary check, if they go to this port.
	Check        federation.HealthCheck
	PrimaryCheck federation.HealthCheck `json:",omitzero"`
	// ServiceAddress is table.Served.ServiceAddress.
	ServiceAddress string `json:",omitempty"`
	// HostNetwork is set when some endpoint shares its address with all else on its node.
	HostNetwork bool `json:",omitempty"`

	// Drained are the endpoints that a round has taken out of Ready for their zones; sorted. Callers leave it empty.
	Drained []string
}

// serving are the endpoints that get connections.
func (p PortEndpoints) serving() []string {
	if len(p.Ready) == 0 && len(p.Terminating) > 0 {
		return p.Terminating
	}
	return p.Ready
}

// served is what each of so many gateways may send to them.
func (p PortEndpoints) served(port federation.ServicePort, gateways int) table.Served {
	out := table.Served{Port: port, Endpoints: p.serving(), Drained: p.Drained, ServiceAddress: p.ServiceAddress, Pods: p.Pods, ProxyProtocol: p.ProxyProtocol, Check: p.Check, PrimaryCheck: p.PrimaryCheck}
	if len(p.Ready) > 0 && port.Protocol != federation.UDP {
		out.Terminating = p.Terminating
	}
	if limit := uint64(len(out.Endpoints)) * uint64(p.Connections); limit > 0 {
		n := uint64(max(1, gateways))
		out.Limit = uint32(min((limit+n-1)/n, math.MaxUint32)) //nolint:gosec // bounded
	}
	return out
}

// health is one port's. use is the traffic at it, if counted.
func (p PortEndpoints) health(use table.PortUse, counted bool) federation.Health {
	h := federation.Health{Ready: uint32(len(p.Ready)), Total: uint32(p.Total), Zones: p.Zones} //nolint:gosec // counts
	h.Capacity = uint32(min(uint64(len(p.serving()))*uint64(max(1, p.Weight)), math.MaxUint32)) //nolint:gosec // bounded
	if counted {
		h.Load = share(uint64(use.InFlight), uint64(h.Ready)*uint64(p.Connections), loadStep)
		h.Errors = share(uint64(use.Failed), uint64(use.Ended), 1)
	}
	return h
}

// loadStep rounds the announced load, in thousandths, so that one connection more or less causes no gossip.
const loadStep = 10

// share is n of all in thousandths, a multiple of step, and never 0 unless n is; not
// known if all is 0.
func share(n, all, step uint64) federation.Measure {
	if all == 0 {
		return federation.Measure{}
	}
	m := (n*1000/step + all/2) / all * step
	if n > 0 {
		m = max(m, step)
	}
	return federation.Measure{Known: true, PerMille: uint16(min(m, math.MaxUint16))} //nolint:gosec // bounded
}
