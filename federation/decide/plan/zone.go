package plan

import (
	"errors"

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
