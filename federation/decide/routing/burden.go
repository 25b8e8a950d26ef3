package routing

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
)

// Burdens is what each target of a port has to take once all its callers have moved as given.
func (a *Atlas) Burdens(port federation.ServicePort, callers []Reroute) []Burden {
	before := map[federation.ClusterName]Shares{}
	for _, r := range callers {
		before[r.Cluster] = r.Before
	}
	s := simulation{atlas: a, left: a.Fleet.Inputs.Health, before: map[federation.ServicePort]map[federation.ClusterName]Shares{port: before}}
	i := Impact{Port: port, Callers: callers}
	s.bear(&i)
	return i.Targets
}

// bear works out what each target has to take, and what part of the calls nobody does.
func (s *simulation) bear(i *Impact) {
	calls := s.demand(i)
	before, after := map[federation.ClusterName]float64{}, map[federation.ClusterName]float64{}
	var all, served float64
	for _, r := range i.Callers {
		call := calls[r.Cluster]
		if calls == nil {
			call = 1 // all weigh the same
		}
		all += call
		for name, share := range r.Before {
			before[name] += call * float64(share) / whole
		}
		for name, share := range r.After {
			taken := call * float64(share) / whole * (whole - float64(r.Shed)) / whole
			after[name] += taken
			if !r.Dark {
				served += taken
			}
		}
	}
	maps.Copy(before, zeros(after, before))
	for _, name := range slices.Sorted(maps.Keys(before)) {
		b := Burden{Cluster: name}
		if capacity := float64(s.atlas.Fleet.Inputs.Health[name][i.Port].Capacity); capacity > 0 && calls != nil {
			left := cmp.Or(float64(s.left[name][i.Port].Capacity), capacity) // less without a zone
			b.Known, b.Before, b.After = true, before[name]/capacity, after[name]/left
			served -= max(0, after[name]-left)
		} else if i.Objectives.Availability > 0 && after[name] > 0 {
			i.Unjudged = append(i.Unjudged, name)
		}
		i.Targets = append(i.Targets, b)
	}
	s.surge(i, calls)
	if all > 0 {
		i.Unserved = max(0, 1-served/all)
	}
}

// zeros are the clusters of one map that the other lacks.
func zeros(of, in map[federation.ClusterName]float64) map[federation.ClusterName]float64 {
	out := map[federation.ClusterName]float64{}
	for name := range of {
		if _, ok := in[name]; !ok {
			out[name] = 0
		}
	}
	return out
}

// demand is how much capacity each caller's calls use: as given, or what the targets' loads
// say, split between those that call them: by their rates, or else evenly among those that are left. Nil is unknown.
func (s *simulation) demand(i *Impact) map[federation.ClusterName]float64 {
	if given, ok := s.calls[i.Port.Service]; ok {
		return given
	}
	callers := map[federation.ClusterName]float64{} // by target
	for _, r := range i.Callers {
		for name, share := range r.Before {
			callers[name] += float64(share)
		}
	}
	made, got := s.rates(i.Port)
	out := map[federation.ClusterName]float64{}
	for _, r := range i.Callers {
		for name, share := range r.Before {
			h := s.atlas.Fleet.Inputs.Health[name][i.Port]
			if !h.Load.Known || h.Capacity == 0 {
				return nil
			}
			part := float64(share) / callers[name]
			// A TCP port's load is its open connections, of which the rate of new ones says nothing.
			if got[name] > 0 && federation.IsHTTP(s.atlas.exports[i.Port].AppProtocol) {
				part = made[r.Cluster] * float64(share) / whole / got[name]
			}
			out[r.Cluster] += float64(h.Capacity) * float64(h.Load.PerMille) / whole * part
		}
	}
	return out
}

// judge says what of a service's promises is broken.
func (s *simulation) judge(i *Impact) {
	for _, r := range i.Callers {
		if r.Dark {
			i.Broken = append(i.Broken, fmt.Sprintf("no cluster is left to serve %s", r.Cluster))
		}
	}
	if i.Active != "" && len(i.Broken) > 0 {
		i.Broken = append(i.Broken, fmt.Sprintf("%s is the active cluster: nothing fails over until `causewayctl promote`", i.Active))
	}
	if o := i.Objectives.Availability; o > 0 && i.Unserved*million > float64(million-min(o, million)) {
		i.Broken = append(i.Broken, fmt.Sprintf("availability: %.4g %% of the calls are not served, the objective allows %.4g %%", i.Unserved*100, float64(million-min(o, million))/million*100))
	}
	bound := i.Objectives.LatencyP99
	for _, r := range i.Callers {
		for _, name := range slices.Sorted(maps.Keys(r.After)) {
			rtt := s.atlas.verdict(r.Cluster, name).RTT
			if bound > 0 && name != r.Cluster && r.After[name] > slowest && rtt > bound {
				i.Broken = append(i.Broken, fmt.Sprintf("latency: %s calls %s, %s away, and the objective is at most %s", r.Cluster, name, rtt, bound))
			}
		}
	}
}

const (
	// million is a whole availability.
	million = 1_000_000
	// slowest is the part of connections, in thousandths, of which a p99 says nothing.
	slowest = 10
)
