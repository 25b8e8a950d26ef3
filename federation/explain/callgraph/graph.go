package callgraph

import (
	"maps"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// Graph is who calls whom in the whole federation, as far as one cluster knows.
type Graph struct {
	// Pairs are sorted. Their callers are known, and are not the service that they call.
	Pairs []federation.CallPair
	// Rates has each pair's calls a second, by the cluster that has seen them.
	Rates map[federation.CallPair]map[federation.ClusterName]float64
	// Partial says that some member has told only its busiest pairs.
	Partial bool

	// requests are the calls a second that each service gets through gateways, by the callers' cluster.
	requests map[federation.ServiceName]map[federation.ClusterName]float64
}

// New joins what the members have told.
func New(told map[federation.ClusterName]federation.CallRates) *Graph {
	g := &Graph{Rates: map[federation.CallPair]map[federation.ClusterName]float64{}, requests: map[federation.ServiceName]map[federation.ClusterName]float64{}}
	for cluster, rates := range told {
		g.Partial = g.Partial || rates.MorePairs
		for pair, rate := range rates.Pairs {
			if pair.Known() && pair.Caller != pair.Port.Service {
				add(g.Rates, pair, cluster, rate)
			}
		}
		for port, rate := range rates.Ports {
			add(g.requests, port.Service, cluster, rate)
		}
	}
	g.Pairs = slices.SortedFunc(maps.Keys(g.Rates), federation.CallPair.Compare)
	return g
}

func add[Key comparable](to map[Key]map[federation.ClusterName]float64, key Key, cluster federation.ClusterName, rate float64) {
	if to[key] == nil {
		to[key] = map[federation.ClusterName]float64{}
	}
	to[key][cluster] += rate
}

func sum(rates map[federation.ClusterName]float64) (total float64) {
	for _, rate := range rates {
		total += rate
	}
	return total
}

// perRequest is how many calls a pair's caller makes for each one that it gets; 0 if that is unknown.
func (g *Graph) perRequest(pair federation.CallPair) float64 {
	if gets := sum(g.requests[pair.Caller]); gets > 0 {
		return sum(g.Rates[pair]) / gets
	}
	return 0
}

// Residencies returns the rules that bind a service.
type Residencies func(federation.ServiceName) []federation.Residency

// ResidencyGaps lists the services with a residency rule that call one which an exporter outside that rule may serve.
func (g *Graph) ResidencyGaps(rules Residencies, exports map[federation.ServiceName][]federation.Export, locations map[federation.ClusterName]federation.Location) (out []explain.ResidencyGap) {
	permit := func(all []federation.Residency, c federation.ClusterName) bool {
		at, attested := locations[c]
		return !slices.ContainsFunc(all, func(r federation.Residency) bool {
			_, allowed := r.Permits(at, attested)
			return !allowed
		})
	}
	for i, pair := range g.Pairs {
		own := rules(pair.Caller)
		if len(own) == 0 || i > 0 && g.Pairs[i-1].Caller == pair.Caller && g.Pairs[i-1].Port.Service == pair.Port.Service {
			continue
		}
		var outside []string
		callee := rules(pair.Port.Service)
		for _, e := range exports[pair.Port.Service] {
			if !permit(own, e.Cluster) && permit(callee, e.Cluster) {
				outside = append(outside, string(e.Cluster))
			}
		}
		if slices.Sort(outside); len(outside) > 0 && len(out) < explain.MaxCallFindings {
			out = append(out, explain.ResidencyGap{Caller: pair.Caller.String(), Service: pair.Port.Service.String(), Clusters: outside[:min(len(outside), explain.MaxThrough)]})
		}
	}
	return out
}
