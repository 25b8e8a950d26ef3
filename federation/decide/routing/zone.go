package routing

import (
	"fmt"
	"slices"
	"strings"

	"github.com/causeway-mesh/causeway/federation"
)

// maxNamedZones bounds the zones that an error lists.
const maxNamedZones = 24

// CheckZone returns an error unless a zone is known in a cluster or, without one, in some member.
func (in *Inputs) CheckZone(zone federation.Zone, cluster federation.ClusterName) error {
	var known []string
	for name, m := range in.Members {
		if cluster != "" && name != cluster {
			continue
		}
		known = append(known, string(m.Zone))
		for _, g := range m.Gateways {
			known = append(known, string(g.Zone))
		}
		for _, r := range in.Health[name] {
			for _, z := range r.Zones {
				known = append(known, string(z.Zone))
			}
		}
	}
	if slices.Contains(known, string(zone)) {
		return nil
	}
	slices.Sort(known)
	known = slices.DeleteFunc(slices.Compact(known), func(z string) bool { return z == "" })
	place := federation.Drain{Zone: zone, Cluster: cluster}.Place()
	if len(known) == 0 {
		return fmt.Errorf("no gateway or exported pod is in %s, and no zone is known there: check the cluster's name, and the nodes' label topology.kubernetes.io/zone", place)
	}
	return fmt.Errorf("no gateway or exported pod is in %s; known zones: %s", place, strings.Join(known[:min(len(known), maxNamedZones)], ", "))
}

// ReadyIn counts an export's ready endpoints in the zones, at the port that has the most.
func (in *Inputs) ReadyIn(e *federation.Export, zones []federation.Zone) (n uint32) {
	for p := range e.CarriedPorts() {
		n = max(n, in.Health[e.Cluster][p.Of(e.Service)].ReadyIn(zones...))
	}
	return n
}

// HealthAfter predicts the health records once drains have taken their zones out.
func (in *Inputs) HealthAfter(drains []federation.Drain) map[federation.ClusterName]map[federation.ServicePort]federation.HeldRecord {
	if !slices.ContainsFunc(drains, func(d federation.Drain) bool { return d.Zone != "" }) {
		return in.Health
	}
	return rewritten(in.Health, func(r federation.HeldRecord) federation.HeldRecord {
		return withoutZones(r, federation.DrainedZones(drains, r.Cluster))
	})
}

func withoutZones(r federation.HeldRecord, zones []federation.Zone) federation.HeldRecord {
	if r.ReadyIn(zones...) == 0 {
		return r
	}
	left := r.WithoutZones(zones...)
	failing := (r.Ready*uint32(r.Failing.PerMille) + whole/2) / whole // a record does not say in which zones, so all may be left
	left.Failing.PerMille = part1000(min(failing, left.Ready), left.Ready)
	return federation.HeldRecord{HealthRecord: left, Age: r.Age}.Follows(r)
}

// losesGateways says whether all of a member's gateways are in the zones.
func losesGateways(m federation.Member, zones []federation.Zone) bool {
	return len(m.Gateways) > 0 && len(m.GatewaysIn(zones...)) == len(m.Gateways)
}
