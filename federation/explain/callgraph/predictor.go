package callgraph

import (
	"maps"
	"reflect"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/plan"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// Predictor follows the calls through the routes of a fleet.
type Predictor struct {
	graph   *Graph
	atlas   *routing.Atlas
	members []federation.ClusterName
	// ports are the exported ones of each service in the graph, sorted.
	ports map[federation.ServiceName][]federation.ServicePort
	// present are today's routes to those ports, as far as they have been asked about. decisions counts them.
	present   map[route]routing.Shares
	decisions int
	// trips are the least round trips between regions.
	trips map[[2]federation.Region]time.Duration
}

// NewPredictor computes no route yet.
func NewPredictor(g *Graph, fleet routing.Fleet) *Predictor {
	p := &Predictor{
		graph: g, atlas: routing.NewAtlas(fleet), members: slices.Sorted(maps.Keys(fleet.Inputs.Members)), ports: map[federation.ServiceName][]federation.ServicePort{},
		present: map[route]routing.Shares{}, trips: map[[2]federation.Region]time.Duration{},
	}
	for _, pair := range g.Pairs {
		p.ports[pair.Caller], p.ports[pair.Port.Service] = nil, nil
	}
	for _, port := range slices.SortedFunc(maps.Keys(p.atlas.Exported()), federation.ServicePort.Compare) {
		if had, calls := p.ports[port.Service]; calls {
			p.ports[port.Service] = append(had, port)
		}
	}
	for _, l := range fleet.Legs {
		a, b := p.region(l.From), p.region(l.To)
		if had, ok := p.trips[[2]federation.Region{a, b}]; l.RTT > 0 && a != b && (!ok || l.RTT < had) {
			p.trips[[2]federation.Region{a, b}], p.trips[[2]federation.Region{b, a}] = l.RTT, l.RTT
		}
	}
	return p
}

func (p *Predictor) region(c federation.ClusterName) federation.Region {
	return p.atlas.Fleet.Inputs.Members[c].Region
}

// maxDecisions bounds the routes that a Predictor computes itself, so that it never makes a preview time out.
const maxDecisions = 1 << 16

// today is where a cluster's calls to a port go now; nil if that is beyond maxDecisions. It computes the cluster's routes
// to all services that the scenario may ask about at once, which costs far less than one by one.
func (s *scenario) today(port federation.ServicePort, from federation.ClusterName) routing.Shares {
	if shares, known := s.present[route{port, from}]; known {
		return shares
	}
	if s.decisions >= maxDecisions {
		s.partial = true
		return nil
	}
	in := s.atlas.Inputs(from)
	imported := in.Egress
	in.Egress = map[federation.ServicePort]routing.EgressPort{}
	s.present[route{port, from}] = nil
	for service := range s.concerned {
		for _, p := range s.ports[service] {
			_, known := s.present[route{p, from}]
			if _, changed := s.changes[p][from]; p != port && (known || changed) {
				continue
			}
			s.present[route{p, from}] = nil
			if egress, ok := imported[p]; ok {
				in.Egress[p] = egress
			}
		}
	}
	s.decisions += len(in.Egress)
	for p, r := range s.atlas.Settle(in).Table.Routes {
		s.present[route{p, from}] = sharesOf(r.Tiers)
	}
	return s.present[route{port, from}]
}

// findConcerned notes both ends of each pair with an end that changes, and all that depend on a service without endpoints.
func (s *scenario) findConcerned() {
	changed, dark := map[federation.ServiceName]bool{}, map[federation.ServiceName]bool{}
	var queue []federation.ServiceName
	for port, routes := range s.changes {
		changed[port.Service] = true
		for _, r := range routes {
			if r.Dark && !dark[port.Service] {
				dark[port.Service], queue = true, append(queue, port.Service)
			}
		}
	}
	callers := map[federation.ServiceName][]federation.ServiceName{}
	s.concerned = map[federation.ServiceName]bool{}
	for _, pair := range s.graph.Pairs {
		callers[pair.Port.Service] = append(callers[pair.Port.Service], pair.Caller)
		if changed[pair.Caller] || changed[pair.Port.Service] {
			s.concerned[pair.Caller], s.concerned[pair.Port.Service] = true, true
		}
	}
	for ; len(queue) > 0; queue = queue[1:] {
		for _, caller := range callers[queue[0]] {
			if s.concerned[caller] = true; !dark[caller] {
				dark[caller], queue = true, append(queue, caller)
			}
		}
	}
}

func sharesOf(tiers []table.Tier) routing.Shares {
	out := routing.Shares{}
	for _, tier := range tiers {
		for _, t := range tier.Targets {
			if t.Share > 0 {
				out[t.Cluster] = t.Share
			}
		}
	}
	return out
}

// scenario is the routes that a loss or a change would alter.
type scenario struct {
	*Predictor
	changes map[federation.ServicePort]map[federation.ClusterName]routing.Reroute
	lost    []routing.Loss
	// planned are the lists near of the services in a plan.
	planned map[federation.ServiceName][]federation.ServiceName
	// concerned are the services whose routes may be asked about. partial says that some were not computed.
	concerned map[federation.ServiceName]bool
	partial   bool
}

func (s *scenario) change(port federation.ServicePort, r routing.Reroute) {
	if s.changes[port] == nil {
		s.changes[port] = map[federation.ClusterName]routing.Reroute{}
	}
	s.changes[port][r.Cluster] = r
}

// route is where a cluster's calls to a port go, before and after.
func (s *scenario) route(port federation.ServicePort, from federation.ClusterName) routing.Reroute {
	if r, changed := s.changes[port][from]; changed {
		return r
	}
	now := s.today(port, from)
	return routing.Reroute{Cluster: from, Before: now, After: now}
}

// gone says whether a cluster loses a service's pods or, with the zero value, all that it has.
func (s *scenario) gone(c federation.ClusterName, service federation.ServiceName) bool {
	return slices.ContainsFunc(s.lost, func(l routing.Loss) bool {
		return l.Zone == "" && federation.Drain{Region: l.Region, Cluster: l.Cluster, Service: l.Service, Except: l.Except}.Covers(s.atlas.Fleet.Inputs.Members[c], service)
	})
}

// entrances are the ways in which requests reach a service's pods, one for each port and calling cluster that is left.
// A service that no gateway has seen a call to is taken to be called directly, where its pods have been seen to call.
func (s *scenario) entrances(pair federation.CallPair) (out []routing.Reroute) {
	service := pair.Caller
	direct := sum(s.graph.requests[service]) == 0
	for _, c := range s.members {
		if s.gone(c, federation.ServiceName{}) {
			continue
		}
		if _, seen := s.graph.Rates[pair][c]; seen && direct && !s.gone(c, service) {
			here := routing.Shares{c: whole}
			out = append(out, routing.Reroute{Cluster: c, Before: here, After: here})
		}
		for _, port := range s.ports[service] {
			if r := s.route(port, c); !r.Dark && len(r.After) > 0 {
				out = append(out, r)
			}
		}
	}
	return out
}

// whole is the sum of a route's shares.
const whole = 1000

// OfLoss returns what a simulated loss would do to the pairs; nil if nothing, and if all pairs are known.
func (p *Predictor) OfLoss(sim routing.Simulation) *explain.CallEffects {
	s := &scenario{Predictor: p, changes: map[federation.ServicePort]map[federation.ClusterName]routing.Reroute{}, lost: sim.Lost}
	for i := range sim.Services {
		for _, r := range sim.Services[i].Callers {
			s.change(sim.Services[i].Port, r)
		}
	}
	return s.effects(nil)
}

// OfPlan is OfLoss for a change of policies, or a drain.
func (p *Predictor) OfPlan(planned plan.Plan) *explain.CallEffects {
	s := &scenario{Predictor: p, changes: map[federation.ServicePort]map[federation.ClusterName]routing.Reroute{}}
	s.planned = map[federation.ServiceName][]federation.ServiceName{}
	rules := map[federation.ServiceName][]federation.Residency{}
	for i := range planned.Services {
		one := &planned.Services[i]
		for j := range one.Consumers {
			c := &one.Consumers[j]
			s.change(one.Port, routing.Reroute{Cluster: c.Cluster, Before: sharesOf(c.Before.Tiers), After: sharesOf(c.After.Tiers), Dark: c.After.NoTarget() && !c.Before.NoTarget()})
			s.planned[one.Port.Service] = c.After.Rules.Near
			if !reflect.DeepEqual(c.Before.Residencies, c.After.Residencies) {
				rules[one.Port.Service] = c.After.Residencies
			}
		}
	}
	return s.effects(p.gapsWith(rules))
}

// gapsWith returns the gaps of the pairs in which a service would get other residency rules.
func (p *Predictor) gapsWith(changed map[federation.ServiceName][]federation.Residency) []explain.ResidencyGap {
	in := &p.atlas.Fleet.Inputs
	concerned := &Graph{Pairs: slices.DeleteFunc(slices.Clone(p.graph.Pairs), func(pair federation.CallPair) bool {
		_, caller := changed[pair.Caller]
		_, callee := changed[pair.Port.Service]
		return !caller && !callee
	})}
	return concerned.ResidencyGaps(func(service federation.ServiceName) []federation.Residency {
		rules, differ := changed[service]
		if !differ {
			for _, bound := range routing.Rule(in.Policies, service, in.Exports[service]).Residencies {
				rules = append(rules, bound.Residency)
			}
		}
		return rules
	}, in.Exports, in.Locations)
}

func (s *scenario) effects(gaps []explain.ResidencyGap) *explain.CallEffects {
	s.findConcerned()
	broken, apart := s.breaksThrough(), s.pulledApart()
	partial := s.graph.Partial || s.partial
	if len(broken)+len(apart)+len(gaps) == 0 && !partial {
		return nil
	}
	out := &explain.CallEffects{
		BreaksThrough: broken[:min(len(broken), explain.MaxCallFindings)], PulledApart: apart[:min(len(apart), explain.MaxCallFindings)], Residency: gaps, Partial: partial,
	}
	out.Omitted = len(broken) + len(apart) - len(out.BreaksThrough) - len(out.PulledApart)
	return out
}
