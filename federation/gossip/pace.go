package gossip

import "time"

// What is said while nothing happens grows with the number of members, and legs with its square.
// Beyond Config.LargeAbove peers a seat says less: each gets a beat in two intervals, of its
// legs only what has changed, and digests seldom while it lacks nothing. Changes travel as fast as
// ever, and so does a death: dozens still ask each member every second, and who has no answer has all
// others ask. See docs/design/adr/0019-large-federations-say-less.md.

// quietExchanges is how many exchanges of digests go by for each one that takes place then.
const quietExchanges = 15

// paced says whether the peer is told less. One of the version before would miss it.
func (l *link) paced() bool { return l.peers.large.Load() && l.compact.Load() }

// turns is in how many moments of two intervals those that are paced get theirs: a member's silence is
// met soon, even if all have started at the same moment.
const turns = 8

// stalled says whether a paced connection has owed an answer for as long as ends one that beats in
// every interval.
func (l *link) stalled(now time.Duration) bool {
	return l.paced() && l.quiet(now) > l.cfg.LinkTimeout*2/3+l.peers.distance(l.peer)
}
