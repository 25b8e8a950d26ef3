package callgraph

import (
	"cmp"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// minCrossing is by how much the part of a pair's calls that cross regions must grow to be named.
const minCrossing = 0.05

// spread is how far the calls of a pair go.
type spread struct {
	// crossing is the part that goes to another region, and trip the round trip of the average call.
	crossing float64
	trip     time.Duration
	// from and to are the regions of the most calls that cross, and most is the part that those are.
	from, to federation.Region
	most     float64
}

// spread follows a port's routes from the clusters in which the caller's requests are served.
func (s *scenario) spread(port federation.ServicePort, served routing.Shares, after bool) (out spread) {
	for at, share := range served {
		r := s.route(port, at)
		targets := r.Before
		if after {
			if targets = r.After; r.Dark {
				continue
			}
		}
		for target, part := range targets {
			from, to, calls := s.region(at), s.region(target), float64(share)*float64(part)/whole/whole
			if from == to {
				continue
			}
			out.crossing += calls
			out.trip += time.Duration(calls * float64(s.trips[[2]federation.Region{from, to}]))
			if cmp.Or(cmp.Compare(calls, out.most), cmp.Compare(out.from, from), cmp.Compare(out.to, to)) > 0 {
				out.from, out.to, out.most = from, to, calls
			}
		}
	}
	return out
}

// pulledApart names each pair once, by the callers for whom it gets worst.
func (s *scenario) pulledApart() (out []explain.PulledApart) {
	moves := map[federation.ServiceName]bool{}
	for port := range s.changes {
		moves[port.Service] = true
	}
	named := map[[2]federation.ServiceName]bool{}
	for _, pair := range s.graph.Pairs {
		services := [2]federation.ServiceName{pair.Caller, pair.Port.Service}
		if named[services] || !moves[pair.Caller] && s.changes[pair.Port] == nil {
			continue
		}
		if worst, apart := s.worstSpread(pair); apart {
			worst.Declared = slices.Contains(s.near(pair.Caller), pair.Port.Service)
			named[services], out = true, append(out, worst)
		}
	}
	slices.SortStableFunc(out, func(a, b explain.PulledApart) int {
		return cmp.Compare(b.AddedMS*max(b.PerRequest, 1), a.AddedMS*max(a.PerRequest, 1))
	})
	return out
}

// near is the list that would be in force for a service.
func (s *scenario) near(service federation.ServiceName) []federation.ServiceName {
	if list, planned := s.planned[service]; planned {
		return list
	}
	in := &s.atlas.Fleet.Inputs
	return routing.Rule(in.Policies, service, in.Exports[service]).Rules().Near
}

func (s *scenario) worstSpread(pair federation.CallPair) (worst explain.PulledApart, apart bool) {
	for _, entrance := range s.entrances(pair) {
		before, after := s.spread(pair.Port, entrance.Before, false), s.spread(pair.Port, entrance.After, true)
		added := explain.Millis(max(0, after.trip-before.trip))
		if after.crossing-before.crossing < minCrossing || apart && added <= worst.AddedMS {
			continue
		}
		apart, worst = true, explain.PulledApart{
			Caller: pair.Caller.String(), Service: pair.Port.Service.String(), From: string(after.from), To: string(after.to), AddedMS: added, PerRequest: s.graph.perRequest(pair),
		}
	}
	return worst, apart
}
