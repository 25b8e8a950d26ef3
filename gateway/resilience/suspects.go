package resilience

import "time"

// suspects tells a target that fails from one client that repeats a bad request.
type suspects struct {
	key   uint64        // of the last failure
	at    time.Duration // when that was; 0 is never
	mixed bool          // different keys have failed since the last success
	// mixedAt is when the key last changed.
	mixedAt time.Duration
}

// add takes in a failure, and says whether it counts: it does if another key has failed within span,
// either just before it or with no success since.
func (s *suspects) add(key uint64, now, span time.Duration) bool {
	if s.at != 0 && now-s.at < span && key != s.key {
		s.mixed, s.mixedAt = true, now
	}
	s.key, s.at = key, max(now, 1)
	return s.mixed && now-s.mixedAt < span
}
