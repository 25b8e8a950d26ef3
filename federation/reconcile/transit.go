package reconcile

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// relays lists, for each peer that our gateways reach through others, those others, the nearest first. The order of the
// last round stays while they are the same, so that jitter decides nothing anew.
func (all Gateways) relays(last map[federation.ClusterName][]federation.ClusterName, now time.Duration) map[federation.ClusterName][]federation.ClusterName {
	nearest := map[federation.ClusterName]map[federation.ClusterName]time.Duration{}
	for g := range all.reporting(now) {
		for _, p := range g.Report.Relayed {
			if nearest[p.Cluster] == nil {
				nearest[p.Cluster] = map[federation.ClusterName]time.Duration{}
			}
			if rtt, known := nearest[p.Cluster][p.Via]; !known || p.RTT < rtt {
				nearest[p.Cluster][p.Via] = p.RTT
			}
		}
	}
	out := make(map[federation.ClusterName][]federation.ClusterName, len(nearest))
	for peer, rtts := range nearest {
		gone := func(via federation.ClusterName) bool { _, up := rtts[via]; return !up }
		if out[peer] = last[peer]; len(out[peer]) != len(rtts) || slices.ContainsFunc(out[peer], gone) {
			out[peer] = slices.SortedFunc(maps.Keys(rtts), func(a, b federation.ClusterName) int { return cmp.Or(cmp.Compare(rtts[a], rtts[b]), cmp.Compare(a, b)) })
		}
	}
	return out
}
