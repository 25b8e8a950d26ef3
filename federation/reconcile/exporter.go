package reconcile

import (
	"cmp"
	"maps"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// exporter derives what this cluster serves to the others, and its health.
type exporter struct {
	last  *offer
	flaps flaps
	zones zoneWatch
	// checks are the results of our health checks, as of the last round. The map is replaced, never changed.
	checks map[federation.ServiceName]table.CheckResult
}

// offer is the ports that we serve. With thousands of exports it takes longer to build than the rest
// of a round, so it is rebuilt only when one of its sources has changed. It is immutable.
type offer struct {
	ports map[federation.ServicePort]table.Served
	// complete says that the endpoints of all our exports have been looked up.
	complete bool
	// healthPaths are the services that have one, and checked those that have a health check.
	healthPaths, checked []federation.ServiceName
	// zonal are the ports that prefer the caller's zone.
	zonal []federation.ServicePort
	// untold are the ports beyond federation.MaxExportedPorts, which belong to the newest exports. Stored exports may have so many.
	untold []federation.ServicePort

	exports  map[federation.ServiceName][]federation.Export
	local    Local
	self     federation.ClusterName
	gateways int
	zones    *zoning
}

func (e *exporter) offer(r *round) *offer {
	gateways := r.Gateways.accepting()
	if o := e.last; o != nil && o.self == r.self && o.gateways == gateways && o.zones == e.zones.current && federation.SameMap(o.exports, r.stored.Exports) &&
		federation.SameMap(o.local.TCP, r.Local.TCP) && federation.SameMap(o.local.UDP, r.Local.UDP) {
		return o
	}
	o := &offer{ports: make(map[federation.ServicePort]table.Served, len(r.Local.TCP)), complete: true, exports: r.stored.Exports, local: r.Local, self: r.self, gateways: gateways, zones: e.zones.current}
	for _, all := range o.exports {
		for _, x := range all {
			if x.Cluster == o.self {
				o.add(x, federation.HasAffinity(all), federation.PrefersZone(federation.PropertiesOf(all).TrafficDistribution))
			}
		}
	}
	if len(o.ports) > federation.MaxExportedPorts {
		o.untold = slices.SortedFunc(maps.Keys(o.ports), func(p, q federation.ServicePort) int {
			return cmp.Or(cmp.Compare(o.order(p.Service), o.order(q.Service)), p.Compare(q))
		})[federation.MaxExportedPorts:]
	}
	e.last = o
	return o
}

// order is that of our export of a service.
func (o *offer) order(service federation.ServiceName) uint64 {
	all := o.exports[service]
	return all[slices.IndexFunc(all, func(x federation.Export) bool { return x.Cluster == o.self })].Order
}

// told is health without the untold ports.
func (o *offer) told(health map[federation.ServicePort]federation.Health) map[federation.ServicePort]federation.Health {
	if len(o.untold) > 0 {
		health = maps.Clone(health)
	}
	for _, port := range o.untold {
		delete(health, port)
	}
	return health
}

func (o *offer) add(x federation.Export, affinity, prefersZone bool) {
	_, lookedUp := o.local.TCP[x.Service]
	o.complete = o.complete && lookedUp
	if hasHealthPath(&x) {
		o.healthPaths = append(o.healthPaths, x.Service)
	}
	for p := range x.CarriedPorts() {
		port := p.Of(x.Service)
		endpoints := o.zones.inUse(o.local.endpoints(port))
		served := endpoints.served(port, o.gateways)
		if prefersZone && !affinity {
			served.Zones, o.zonal = o.zones.split(port, endpoints), append(o.zonal, port)
		}
		served.Affinity, served.HTTP = affinity, port.Protocol == "" && federation.IsHTTP(p.AppProtocol)
		if x.IsStandby() { // it refuses callers that have not read the mark yet. An active cluster replaces this.
			served.Fence = table.Fence{On: true}
		}
		o.ports[port] = served
		if served.Check.Protocol != "" {
			o.checked = append(o.checked, x.Service)
		}
	}
}

func (l Local) endpoints(port federation.ServicePort) PortEndpoints {
	if port.Protocol == federation.UDP {
		return l.UDP[port.Service][port.Port]
	}
	return l.TCP[port.Service][port.Port]
}

// health returns the ports that we serve, and the health of each.
func (e *exporter) health(r *round) (*offer, map[federation.ServicePort]federation.Health) {
	o := e.offer(r)
	uses, counted := portUses(r)
	e.checks = checkResults(r, o.checked)
	out := make(map[federation.ServicePort]federation.Health, len(o.ports))
	for port := range o.ports {
		endpoints := o.zones.inUse(r.Local.endpoints(port))
		check := e.checks[port.Service]
		if check.Failing == check.Checked && check.DrainedPassing > 0 && len(endpoints.Drained) > 0 { // only those serve
			endpoints = PortEndpoints{Total: endpoints.Total, Terminating: endpoints.Drained, Weight: endpoints.Weight}
			check.Failing = 0
		}
		h := endpoints.health(uses[port], counted)
		h.Failing = failingPart(check)
		out[port] = h
	}
	return o, out
}

// damped is our health as other clusters are to hear it.
func (e *exporter) damped(r *round, own map[federation.ServicePort]federation.Health) map[federation.ServicePort]federation.Health {
	sole := func(service federation.ServiceName) bool { return len(r.stored.Exports[service]) < 2 }
	return e.flaps.damp(own, sole, r.now)
}

// portUses sums up what our gateways count. The sum is known only if every gateway that may carry
// traffic has reported lately: a partial sum would look like spare capacity.
func portUses(r *round) (sum map[federation.ServicePort]table.PortUse, counted bool) {
	if r.awaitsGateway() {
		return nil, false
	}
	sum = map[federation.ServicePort]table.PortUse{}
	for _, g := range r.Gateways {
		switch {
		case !g.Connected && (g.Report.Draining || r.now-g.Gone > r.cfg.GatewayGrace):
			continue // it has gone
		case !g.Connected || g.Report.Uses == nil || r.now-g.Heard > ReportMaxAge:
			return nil, false
		}
		counted = true
		for port, u := range g.Report.Uses {
			s := sum[port]
			sum[port] = table.PortUse{InFlight: s.InFlight + u.InFlight, Ended: s.Ended + u.Ended, Failed: s.Failed + u.Failed}
		}
	}
	return sum, counted
}
