package federation

import (
	"math"
	"slices"
)

// GatewaysIn names the member's gateway replicas that are in one of the zones.
func (m Member) GatewaysIn(zones ...Zone) (instances []string) {
	for _, g := range m.Gateways {
		if g.Zone != "" && slices.Contains(zones, g.Zone) {
			instances = append(instances, g.Instance)
		}
	}
	return instances
}

// DrainedZones are the zones that drains take out of a member, sorted.
func DrainedZones(drains []Drain, member ClusterName) (zones []Zone) {
	for _, d := range drains {
		if d.Zone != "" && (d.Cluster == "" || d.Cluster == member) {
			zones = append(zones, d.Zone)
		}
	}
	slices.Sort(zones)
	return slices.Compact(zones)
}

// ReadyIn counts the record's ready endpoints in the zones.
func (r HealthRecord) ReadyIn(zones ...Zone) (n uint32) {
	for _, z := range r.Zones {
		if slices.Contains(zones, z.Zone) {
			n += z.Ready
		}
	}
	return min(n, r.Ready)
}

// WithoutZones predicts the record once no endpoint of the zones is ready, and the others have taken their calls.
func (r HealthRecord) WithoutZones(zones ...Zone) HealthRecord {
	before, after := uint64(r.Ready), uint64(r.Ready-r.ReadyIn(zones...))
	if after == before {
		return r
	}
	r.Ready, r.Capacity = uint32(after), uint32(uint64(r.Capacity)*after/before) //nolint:gosec // both shrink
	if after == 0 {
		r.Load = Measure{}
	} else {
		r.Load.PerMille = uint16(min(uint64(r.Load.PerMille)*before/after, math.MaxUint16)) //nolint:gosec // bounded
	}
	r.Zones = slices.Clone(r.Zones)
	for i := range r.Zones {
		if slices.Contains(zones, r.Zones[i].Zone) {
			r.Zones[i].Ready = 0
		}
	}
	return r
}

// PrefersZone says whether a Service's trafficDistribution asks for endpoints near the client.
func PrefersZone(trafficDistribution string) bool {
	return trafficDistribution == "PreferClose" || trafficDistribution == "PreferSameZone" || trafficDistribution == "PreferSameNode"
}
