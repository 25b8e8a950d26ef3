package engine

import (
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/routing"
)

// offer is what we serve to others. Each round asks for it several times, and with thousands of
// exports to make it takes longer than all the rest: it is made when something of it has changed.
// Nobody may change it.
type offer struct {
	ports map[federation.ServicePort]routing.Served
	// complete: the endpoints of all that we export have been looked up.
	complete bool

	// What it was made of, beside local endpoints.
	exports  map[federation.ServiceName][]federation.Export
	self     federation.ClusterName
	gateways int
}

// offer is that of now; the caller holds mu. Who changes local endpoints drops the last one.
func (e *Engine) offer() *offer {
	self, gateways, exports := federation.ClusterName(""), e.carrying(), e.state.Exports
	if e.settings != nil {
		self = e.settings.Cluster
	}
	if o := e.offered; o != nil && o.self == self && o.gateways == gateways && federation.SameMap(o.exports, exports) {
		return o
	}
	e.offered = &offer{ports: map[federation.ServicePort]routing.Served{}, complete: true, exports: exports, self: self, gateways: gateways}
	if self == "" {
		return e.offered
	}
	for _, all := range exports {
		for _, x := range all {
			if x.Cluster == self {
				_, looked := e.local[x.Service]
				e.offered.complete = e.offered.complete && looked
				e.offered.add(x, federation.HasAffinity(all), e.endpoints)
			}
		}
	}
	return e.offered
}

func (o *offer) add(x federation.Export, affinity bool, endpoints func(federation.ServicePort) PortEndpoints) {
	for p := range x.CarriedPorts() {
		port := p.Of(x.Service)
		served := endpoints(port).served(port, o.gateways)
		served.Affinity = affinity
		o.ports[port] = served
	}
}

// carrying counts the gateways that share what endpoints bear.
func (e *Engine) carrying() (n int) {
	for _, g := range e.gateways {
		if g.connected && !g.report.Draining {
			n++
		}
	}
	return n
}
