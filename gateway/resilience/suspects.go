package resilience

import "time"

// suspects tells a target that fails from one client that repeats a bad request.
type suspects struct {
	key    uint64        // of the last failure
	at     time.Duration // when that was; 0 is never
	served bool          // a request has succeeded since
	// mixedAt is when two keys last failed without a success between; 0 is not since the last success.
	mixedAt time.Duration
}

// failure says whether a failure counts. It does if the one before it had another key, and for span after two
// keys have failed with no success since.
func (s *suspects) failure(key uint64, now, span time.Duration) bool {
	now = max(now, 1)
	other := s.at != 0 && now-s.at < span && key != s.key
	if other && !s.served {
		s.mixedAt = now
	}
	s.key, s.at, s.served = key, now, false
	return other || s.mixedAt != 0 && now-s.mixedAt < span
}

func (s *suspects) success() { s.served, s.mixedAt = true, 0 }
