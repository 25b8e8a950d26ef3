package balance

import (
	"cmp"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/rendezvous"
)

// sticky says whether the client's address takes the place of chance.
func (in *Input) sticky() bool { return in.Route.Affinity && in.Client.IsValid() && in.Session == 0 }

// hashed returns whose hash takes the place of chance, if anybody's does.
func (in *Input) hashed() (rendezvous.Client, bool) {
	if in.Session != 0 {
		return rendezvous.OfSession(in.Session), true
	}
	return rendezvous.Client{Addr: in.Client}, in.sticky()
}

// SessionCluster is the cluster that a route's shares choose for a session, given Input's Session and Pinned. It is empty for a
// route without shares.
func SessionCluster(r *table.Route, session uint64, pinned federation.ClusterName) federation.ClusterName {
	in := Input{Route: *r, Session: session, Pinned: pinned}
	if t := in.pick(); t != nil {
		return t.Cluster
	}
	return ""
}

// pick chooses the first target by the shares; nil is a route without shares.
func (in *Input) pick() *table.Target {
	client, hashed := in.hashed()
	if !hashed {
		return Pick(&in.Route, in.turn.number)
	}
	var peers []table.Target // the tier of best
	var best *table.Target
	highest := 0.0 // the score of a target without a share
	for _, tier := range in.Route.Tiers {
		for i := range tier.Targets {
			t := &tier.Targets[i]
			if score := client.Weighted(string(t.Cluster), uint64(t.Share)); score > highest {
				best, peers, highest = t, tier.Targets, score
			}
		}
	}
	if i := slices.IndexFunc(peers, func(t table.Target) bool { return t.Cluster == in.Pinned && t.Share > 0 && !t.LastResort }); i >= 0 {
		return &peers[i]
	}
	return best
}

// order sorts a copy of a tier's targets by their weights.
func (in *Input) order(targets []table.Target) []table.Target {
	client, hashed := in.hashed()
	if !hashed {
		return shuffle(targets, in.Random)
	}
	score := func(t table.Target) float64 { return client.Weighted(string(t.Cluster), weight(t)) }
	return slices.SortedFunc(slices.Values(targets), func(a, b table.Target) int { return cmp.Compare(score(b), score(a)) })
}
