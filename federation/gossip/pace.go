package gossip

import (
	"maps"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
)

// What is said while nothing happens grows with the number of members, and legs with its square.
// Beyond Config.LargeAbove peers a seat says less: each gets a beat in two intervals, of its
// legs only what has changed, and digests seldom while it lacks nothing. Changes travel as fast as
// ever, and so does a death: dozens still ask each member every second, and who has no answer has all
// others ask. See docs/design/adr/0019-large-federations-say-less.md.

// quietExchanges is how many exchanges of digests go by for each one that takes place then.
const quietExchanges = 15

// turns is in how many moments of two intervals those that are paced get theirs: a member's silence is
// met soon, even if all have started at the same moment.
const turns = 8

// assignTurns gives each link the turn of its peer's distance from self, on the ring of all members' names. Every member
// then sends and receives heartbeats in every turn. Turns that each sender drew by itself would leave some member
// unprobed for several turns in a row, and its death would be noticed that much later.
func assignTurns(self federation.ClusterName, links map[federation.ClusterName]*link) {
	names := slices.Sorted(maps.Keys(links))
	next, _ := slices.BinarySearch(names, self)
	for distance := range names {
		links[names[(next+distance)%len(names)]].turn.Store(int64(distance % turns))
	}
}
