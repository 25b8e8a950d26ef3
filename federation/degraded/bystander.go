package degraded

import (
	"slices"
	"time"
)

// A call that is sent elsewhere to test another target may cost a user its login. So a session is left out of such tests while
// the symptoms are those of one or two other clients, whom every target might fail.

// isBystander says whether fewer than few clients have had the symptoms since the onset, and the call is of none of them.
func (s *series) isBystander(k Kind, symptoms signals, onset, limit, now time.Duration) bool {
	clients := make([]uint32, 0, few)
	for _, call := range s.log.Since(onset) {
		if waited, o := call.At(now); call.Pooled || !symptoms.Cover(o, waited > limit) || slices.Contains(clients, call.Kind.Client) {
			continue
		}
		if clients = append(clients, call.Kind.Client); call.Kind.Client == k.Client || len(clients) == few {
			return false
		}
	}
	return true
}

// isBystanderOfOutage is isBystander for the calls that make the class count as down.
func (q *evaluation) isBystanderOfOutage(k Kind, now time.Duration) bool {
	onset, down := q.downSince(now)
	return !down || q.isBystander(k, unserved, onset, noAnswer, now)
}
