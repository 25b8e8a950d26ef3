package table

import (
	"cmp"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// Unsettled holds, for each port whose shares are ramping, every target's current share of new
// connections, in thousandths.
type Unsettled map[federation.ServicePort]map[federation.ClusterName]uint16

// maxUnsettled bounds how many ports Unsettled lists: with long names it is half a megabyte.
const maxUnsettled = 2000

// Unsettled returns the shares of the routes that are ramping, or about to. Gateways report them so
// that a new leader, which cannot compute them, continues each ramp where it was.
func (t *Table) Unsettled() Unsettled {
	var out Unsettled
	for port, r := range t.Routes {
		if !r.Unsettled || len(out) == maxUnsettled {
			continue
		}
		shares := map[federation.ClusterName]uint16{}
		for _, tier := range r.Tiers {
			for _, target := range tier.Targets {
				if target.Share > 0 {
					shares[target.Cluster] = target.Share
				}
			}
		}
		if out == nil {
			out = Unsettled{}
		}
		out[port] = shares
	}
	return out
}

// Ramps returns how long a whole move takes for each port in unsettled. otherwise stands for a route that states no time.
func (t *Table) Ramps(unsettled Unsettled, otherwise time.Duration) map[federation.ServicePort]time.Duration {
	if len(unsettled) == 0 {
		return nil
	}
	out := make(map[federation.ServicePort]time.Duration, len(unsettled))
	for port := range unsettled {
		out[port] = cmp.Or(t.Routes[port].Degraded.Ramp, otherwise)
	}
	return out
}
