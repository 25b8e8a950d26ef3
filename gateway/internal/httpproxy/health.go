package httpproxy

import "time"

const (
	// ejectAfter is how many failures in a row set a pod aside.
	ejectAfter = 3
	// The first ejection lasts minEjection. Each one without a success between lasts twice as long, up to
	// maxEjection.
	minEjection, maxEjection = 5 * time.Second, 40 * time.Second
	// failureMemory is how long a pod's failure at a path speaks against the path.
	failureMemory = 10 * time.Second
)

// health is how a pod's requests have fared through this gateway.
type health struct {
	failures     int       // in a row
	failingSince time.Time // the first of them
	failedAt     time.Time
	failedPath   uint64 // of the last one; 0 is a failed dial
	servedAt     time.Time
	ejections    int
	ejectedUntil time.Time
}

func (h *health) ejected(now time.Time) bool { return now.Before(h.ejectedUntil) }

// vouches says whether a pod shows that a sibling's failures are the sibling's own: it has served since they
// began, and does not fail at the same path.
func (h *health) vouches(sibling *health, now time.Time) bool {
	samePath := h.failedPath == sibling.failedPath && now.Sub(h.failedAt) < failureMemory
	return !h.ejected(now) && !samePath && !h.servedAt.Before(sibling.failingSince)
}

// note takes in a result of one of the service's pods. At most two thirds of them are ejected.
func (s *service) note(p *pod, r Result, now time.Time) {
	h := &p.health
	switch r.Outcome {
	case Served:
		if h.failures, h.servedAt = 0, now; r.Path == h.failedPath {
			h.failedAt = time.Time{} // the path works here after all
		}
		if !h.ejected(now) {
			h.ejections = 0
		}
	case Failed:
		if h.failures++; h.failures == 1 {
			h.failingSince = now
		}
		h.failedAt, h.failedPath = now, r.Path
		if h.failures >= ejectAfter && !h.ejected(now) && s.mayEject(p, now) {
			h.ejectedUntil = now.Add(min(minEjection<<min(h.ejections, 8), maxEjection))
			h.ejections++
		}
	}
}

func (s *service) mayEject(p *pod, now time.Time) bool {
	ejected, vouched := 0, false
	for _, sibling := range s.pods {
		if sibling.health.ejected(now) {
			ejected++
		}
		vouched = vouched || sibling != p && sibling.health.vouches(&p.health, now)
	}
	return vouched && ejected < 2*len(s.pods)/3
}
