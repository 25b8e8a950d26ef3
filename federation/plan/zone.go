package plan

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
)

// ErrUnknownZone is wrapped by the error for a drain of a zone that no member has.
var ErrUnknownZone = errors.New("unknown zone")

// DrainedZone is what a drain takes out of a cluster that also has other zones.
type DrainedZone struct {
	Cluster federation.ClusterName
	Zone    federation.Zone
	// Gateways are the replicas there, and Pods the ready endpoints of all exports.
	Gateways []string
	Pods     uint32
	// Obstacle says why the cluster cannot do without it, and the remedy; "" is nothing.
	Obstacle string
}

// ZoneObstacle is the first obstacle to the drains of zones; "" is none.
func (p Plan) ZoneObstacle() string {
	for _, z := range p.Zones {
		if z.Obstacle != "" {
			return z.Obstacle
		}
	}
	return ""
}

func (a atlas) drainedZones(drains []federation.Drain) (out []DrainedZone, err error) {
	all := slices.Concat(a.Inputs.Drains, drains)
	for _, d := range drains {
		if d.Zone == "" {
			continue
		}
		if err := a.Inputs.CheckZone(d.Zone, d.Cluster); err != nil {
			return nil, fmt.Errorf("%w: %w", ErrUnknownZone, err)
		}
		for _, name := range slices.Sorted(maps.Keys(a.Inputs.Members)) {
			m := a.Inputs.Members[name]
			if d.Cluster != "" && d.Cluster != name || d.Covers(m, federation.ServiceName{}) {
				continue
			}
			z := DrainedZone{Cluster: name, Zone: d.Zone, Gateways: m.GatewaysIn(d.Zone), Pods: a.readyIn(name, d.Zone)}
			if len(z.Gateways) > 0 || z.Pods > 0 {
				z.Obstacle = obstacle(m, z, federation.DrainedZones(all, name))
				out = append(out, z)
			}
		}
	}
	return out, nil
}

func (a atlas) readyIn(cluster federation.ClusterName, zone federation.Zone) (n uint32) {
	for _, exports := range a.Inputs.Exports {
		for i := range exports {
			if exports[i].Cluster == cluster {
				n += a.Inputs.ReadyIn(&exports[i], []federation.Zone{zone})
			}
		}
	}
	return n
}

func obstacle(m federation.Member, z DrainedZone, drained []federation.Zone) string {
	switch {
	case !slices.ContainsFunc(m.Gateways, func(g federation.GatewayAddress) bool { return g.Zone != "" }):
		return fmt.Sprintf("cluster %s does not tell the zones of its gateways, so it may not follow a drain of %s: upgrade Causeway there, and label its gateways' nodes", m.Name, z.Zone)
	case len(z.Gateways) > 0 && len(m.GatewaysIn(drained...)) == len(m.Gateways):
		return fmt.Sprintf("%s is the last zone with gateways of cluster %s: start one in another zone, or drain the cluster", z.Zone, m.Name)
	}
	return ""
}
