package balance

import (
	"cmp"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/table"
)

// RelayedPath leads to a peer gateway through another cluster.
type RelayedPath struct {
	Gateway federation.GatewayAddress
	Via     federation.ClusterName
	Path
}

// sameDistance is by how much the round trips of relayed paths may differ for their load to decide.
const sameDistance = 5 * time.Millisecond

// relayed ranks the relayed paths to a cluster that no direct path leads to. They are last resorts, the nearest first.
func (in *Input) relayed(c federation.ClusterName, rank int) (rs []ranked) {
	if in.Relayed == nil {
		return nil
	}
	var nearest time.Duration
	for _, p := range in.Relayed(in.Route.Port, c) {
		if p.State == table.PathDown {
			continue
		}
		if rtt := p.Quality.RTT; rtt > 0 && (nearest == 0 || rtt < nearest) {
			nearest = rtt
		}
		rs = append(rs, ranked{Candidate: Candidate{Cluster: c, Gateway: p.Gateway, Via: p.Via, LastResort: true}, rank: rank, health: health(p.Path), load: p.InFlight, path: p.Path})
	}
	distance := func(r ranked) time.Duration { return max(r.path.Quality.RTT, nearest+sameDistance) }
	slices.SortStableFunc(rs, func(a, b ranked) int {
		return cmp.Or(cmp.Compare(a.health, b.health), cmp.Compare(distance(a), distance(b)), cmp.Compare(a.load, b.load))
	})
	return rs
}
