package reconcile

import (
	"maps"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/explain/callgraph"
)

// onHostNetwork lists the services with an endpoint that has its node's address.
func (l Local) onHostNetwork() (out []federation.ServiceName) {
	for _, services := range []map[federation.ServiceName]map[uint16]PortEndpoints{l.TCP, l.UDP} {
		for service, ports := range services {
			for _, p := range ports {
				if p.HostNetwork {
					out = append(out, service)
					break
				}
			}
		}
	}
	return out
}

// CallGraph joins all pairs of this cluster with those that the other members have told.
func (v Diagnoser) CallGraph() *callgraph.Graph {
	told, own := ratesOf(v.Presence), federation.CallRates{Ports: map[federation.ServicePort]float64{}, Pairs: map[federation.CallPair]float64{}}
	for name, pair := range v.ownPairs() {
		own.Pairs[name] = pair.Rate()
		own.Ports[name.Port] += pair.Rate()
	}
	told[v.Self] = own
	for name, rates := range told { // a service that has gone calls nobody
		rates.Pairs = maps.Clone(rates.Pairs)
		maps.DeleteFunc(rates.Pairs, func(p federation.CallPair, _ float64) bool {
			return len(v.Exports[p.Caller]) == 0 || len(v.Exports[p.Port.Service]) == 0
		})
		told[name] = rates
	}
	return callgraph.New(told)
}

// Pairs are those of a CallGraph with what is known of their calls, and then this cluster's other clients by port.
func (v Diagnoser) Pairs(g *callgraph.Graph) (out []explain.Pair) {
	own, regions := v.ownPairs(), v.regions()
	others := slices.DeleteFunc(slices.Collect(maps.Keys(own)), func(p federation.CallPair) bool { return p.Known() || own[p].Count == 0 })
	slices.SortFunc(others, federation.CallPair.Compare)
	for _, name := range slices.Concat(g.Pairs, others) {
		here := own[name]
		calls := float64(max(here.Count, 1))
		p := explain.Pair{
			Service: name.Port.Service.String(), Port: name.Port.PortText(), PerSecond: here.Rate(),
			Failing: float64(here.Failed+here.Left) / calls, MeanMS: explain.Millis(here.Mean()), Open: here.Open,
		}
		if name.Known() {
			p.Caller = name.Caller.String()
		}
		for cluster, rate := range g.Rates[name] {
			if cluster != v.Self {
				p.ElsewherePerSecond += rate
			}
		}
		for cluster, stats := range here.Clusters {
			if region, member := regions[cluster]; member && region != regions[v.Self] {
				p.CrossRegion, p.Regions = p.CrossRegion+float64(stats.Count)/calls, append(p.Regions, string(region))
			}
		}
		slices.Sort(p.Regions)
		p.Regions = slices.Compact(p.Regions)
		out = append(out, p)
	}
	return out
}

// ResidencyGaps are the calls of services with a residency rule that may leave its places.
func (v Diagnoser) ResidencyGaps(g *callgraph.Graph) []explain.ResidencyGap {
	if len(g.Pairs) == 0 {
		return nil
	}
	rules := map[federation.ServiceName][]federation.Residency{}
	for port := range v.Decisions {
		for _, bound := range v.Decisions[port].Residencies {
			rules[port.Service] = append(rules[port.Service], bound.Residency)
		}
	}
	return g.ResidencyGaps(func(service federation.ServiceName) []federation.Residency { return rules[service] }, v.Exports, v.Locations)
}

// AddCalls gives services the calls that their pods make.
func (v Diagnoser) AddCalls(services []explain.Service) {
	g := v.CallGraph()
	calls, gaps := map[string][]explain.Pair{}, map[string][]explain.ResidencyGap{}
	for _, p := range v.Pairs(g) {
		if len(calls[p.Caller]) < explain.MaxCallFindings {
			calls[p.Caller] = append(calls[p.Caller], p)
		}
	}
	for _, gap := range v.ResidencyGaps(g) {
		gaps[gap.Caller] = append(gaps[gap.Caller], gap)
	}
	for i := range services {
		services[i].Calls, services[i].ResidencyGaps = calls[services[i].Service], gaps[services[i].Service]
	}
}
