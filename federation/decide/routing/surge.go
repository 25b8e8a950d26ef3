package routing

import (
	"maps"
	"math"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
)

// Surge is what a cluster bears if the users of the lost clusters come to the remaining ones, as behind a global load balancer.
// They are taken to come in proportion to the calls that those make now.
type Surge struct {
	// Load is a part of the cluster's capacity, if LoadKnown.
	Load      float64
	LoadKnown bool
	// PerPod is the calls of one of its pods, as a multiple of those of today's busiest pod; 0 is unknown.
	PerPod float64
	// Pods are ready after the loss. PodsNeeded keep Load within 1 or, where that is unknown, PerPod.
	Pods, PodsNeeded uint32
}

// amounts are calls or loads by cluster.
type amounts = map[federation.ClusterName]float64

func sumOf(a amounts) (sum float64) {
	for _, name := range slices.Sorted(maps.Keys(a)) { // in one order, so that the result is the same each time
		sum += a[name]
	}
	return sum
}

// rates are the calls a second that each cluster makes to a port, and that each gets; nil unless all callers tell.
func (s *simulation) rates(port federation.ServicePort) (made, got amounts) {
	made, got = amounts{}, amounts{}
	for _, name := range slices.Sorted(maps.Keys(s.before[port])) {
		rate, known := s.atlas.Fleet.Rates[name].Of(port)
		if !known {
			return nil, nil
		}
		made[name] = rate
		for target, share := range s.before[port][name] {
			got[target] += rate * float64(share) / whole
		}
	}
	return made, got
}

// used is how much capacity is in use at each cluster that gets a port's calls; nil unless all of them tell.
func (s *simulation) used(port federation.ServicePort) amounts {
	out := amounts{}
	given, isGiven := s.calls[port.Service]
	for _, caller := range slices.Sorted(maps.Keys(s.before[port])) {
		for target, share := range s.before[port][caller] {
			switch h := s.atlas.Fleet.Inputs.Health[target][port]; {
			case isGiven:
				out[target] += given[caller] * float64(share) / whole
			case !h.Load.Known || h.Capacity == 0:
				return nil
			default:
				out[target] = float64(h.Capacity) * float64(h.Load.PerMille) / whole
			}
		}
	}
	return out
}

// spread sends an amount where the remaining callers would, each with its weight, or all alike if none has one.
func spread(amount float64, callers []Reroute, weights amounts) amounts {
	sum, out := 0.0, amounts{}
	for _, r := range callers {
		sum += weights[r.Cluster]
	}
	for _, r := range callers {
		part := 1 / float64(len(callers))
		if sum > 0 {
			part = weights[r.Cluster] / sum
		}
		for target, share := range r.After {
			out[target] += amount * part * float64(share) / whole
		}
	}
	return out
}

// surge fills in each target's Surge. demand is that of the remaining callers.
func (s *simulation) surge(i *Impact, demand amounts) {
	health, used := s.atlas.Fleet.Inputs.Health, s.used(i.Port)
	made, got := s.rates(i.Port)
	busiest := 0.0
	for name, rate := range got {
		busiest = max(busiest, rate/float64(max(health[name][i.Port].Ready, 1)))
	}
	_, given := s.calls[i.Port.Service]
	load, calls := spread(sumOf(used), i.Callers, demand), spread(sumOf(made), i.Callers, made)
	for n := range i.Targets {
		b := &i.Targets[n]
		left := s.left[b.Cluster][i.Port]
		if b.Known && used != nil { // with the calls of the lost clusters
			b.Before = used[b.Cluster] / float64(health[b.Cluster][i.Port].Capacity)
		}
		if _, b.Takes = calls[b.Cluster]; !b.Takes || left.Ready == 0 {
			continue
		}
		b.Surge.Pods = left.Ready
		if busiest > 0 {
			b.Surge.PerPod = calls[b.Cluster] / float64(left.Ready) / busiest
		}
		factor := b.Surge.PerPod
		if used != nil && left.Capacity > 0 && (given || left.Load.Known) {
			b.Surge.Load, b.Surge.LoadKnown = load[b.Cluster]/float64(left.Capacity), true
			factor = b.Surge.Load
		}
		const roundingError = 1e-6
		b.Surge.PodsNeeded = uint32(min(max(math.Ceil(factor*float64(left.Ready)-roundingError), 0), math.MaxUint32))
	}
}

// PodsNeeded is how many pods each service with a declared capacity needs in the fleet's own cluster: now, or after the worst
// loss of one region whose users come to the others.
func PodsNeeded(f Fleet) map[federation.ServiceName]uint32 {
	in, out := f.Inputs, map[federation.ServiceName]uint32{}
	f.Inputs.Exports = map[federation.ServiceName][]federation.Export{} // only these are simulated
	regions, book := map[federation.Region]bool{}, f.State.book.of(in.Policies)
	for port, h := range in.Health[in.Self] {
		if !h.Load.Known {
			continue
		}
		out[port.Service] = max(out[port.Service], uint32((uint64(h.Ready)*uint64(h.Load.PerMille)+whole-1)/whole)) //nolint:gosec // a count of pods
		f.Inputs.Exports[port.Service] = in.Exports[port.Service]
		addDependencies(f.Inputs.Exports, port.Service, &in, book)
		for _, e := range in.Exports[port.Service] {
			regions[in.Members[e.Cluster].Region] = true
		}
	}
	delete(regions, in.Members[in.Self].Region)
	unknown := map[federation.ServiceName]bool{}
	for region := range regions {
		for _, i := range Simulate(f, []Loss{{Region: region}}, nil).Services {
			for _, b := range i.Targets {
				if name := i.Port.Service; b.Cluster == in.Self && b.Takes {
					out[name], unknown[name] = max(out[name], b.Surge.PodsNeeded), unknown[name] || !b.Surge.LoadKnown
				}
			}
		}
	}
	maps.DeleteFunc(out, func(name federation.ServiceName, _ uint32) bool { return unknown[name] })
	return out
}
