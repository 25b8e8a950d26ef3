package reconcile

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// enoughForDrift is the least number of requests within table.UseWindow whose shares mean something.
const enoughForDrift = 20

// PortTraffic is where our clients' requests to one imported port went within the last table.UseWindow.
type PortTraffic struct {
	// Targets are the clusters that have a share or have got requests, by name.
	Targets []TargetTraffic
	// Total includes the requests for which no cluster was tried.
	Total table.RequestStats
	// Drift is the share of the requests that went to another cluster than intended, 0 to 1. DriftKnown is
	// false with too few requests, and where no shares are intended.
	Drift      float64
	DriftKnown bool
}

// TargetTraffic is one cluster's part of a port's traffic.
type TargetTraffic struct {
	Cluster federation.ClusterName
	Region  federation.Region
	// Intended is its share by the route, and Actual by the gateways' counts, 0 to 1.
	Intended, Actual float64
	Requests         table.RequestStats
}

// Traffic compares the routes with what the gateways have counted, for each port that was called
// lately. The result is the caller's.
func (v *View) Traffic() map[federation.ServicePort]PortTraffic {
	regions := v.regions()
	out := map[federation.ServicePort]PortTraffic{}
	for port, requests := range v.requests() {
		targets := map[federation.ClusterName]TargetTraffic{}
		for _, c := range v.Decisions[port].Candidates {
			if c.In && c.Share > 0 {
				targets[c.Cluster] = TargetTraffic{Cluster: c.Cluster, Region: c.Region, Intended: float64(c.Share) / 1000}
			}
		}
		intended := len(targets) > 0
		var p PortTraffic
		for _, stats := range requests {
			p.Total = p.Total.Plus(stats)
		}
		routed := p.Total.Count - requests[""].Count
		for cluster, stats := range requests {
			if cluster != "" {
				targets[cluster] = TargetTraffic{
					Cluster: cluster, Region: regions[cluster], Requests: stats,
					Intended: targets[cluster].Intended, Actual: float64(stats.Count) / float64(max(1, routed)),
				}
			}
		}
		p.Targets = slices.SortedFunc(maps.Values(targets), func(a, b TargetTraffic) int { return cmp.Compare(a.Cluster, b.Cluster) })
		if p.DriftKnown = intended && routed >= enoughForDrift; p.DriftKnown {
			p.Drift = drift(p.Targets)
		}
		out[port] = p
	}
	return out
}

// drift is the total variation distance between the intended and the actual shares.
func drift(targets []TargetTraffic) (sum float64) {
	for _, t := range targets {
		sum += math.Abs(t.Actual - t.Intended)
	}
	return sum / 2
}

// RegionTraffic sums our clients' requests of the last table.UseWindow by the target's region.
func (v *View) RegionTraffic() map[federation.Region]table.RequestStats {
	regions := v.regions()
	out := map[federation.Region]table.RequestStats{}
	for _, requests := range v.requests() {
		for cluster, stats := range requests {
			if region, member := regions[cluster]; member {
				out[region] = out[region].Plus(stats)
			}
		}
	}
	return out
}

// requests sums the recent reports of the gateways.
func (v *View) requests() table.Requests {
	out := table.Requests{}
	for _, g := range v.Gateways {
		if !g.Connected || g.Age > ReportMaxAge {
			continue
		}
		for port, targets := range g.Requests {
			if out[port] == nil {
				out[port] = make(map[federation.ClusterName]table.RequestStats, len(targets))
			}
			for cluster, stats := range targets {
				out[port][cluster] = out[port][cluster].Plus(stats)
			}
		}
	}
	return out
}
