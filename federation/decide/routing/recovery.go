package routing

import "time"

const (
	// settles is how long what is known of a service that is new here may still be incomplete.
	settles = 5 * time.Second
	// calm is how many dwell times a target has to stand, after traffic has come back to it,
	// to be trusted as before. Each time that it does not, the next dwell time is doubled, at
	// most maxDoubled times.
	calm       = 10
	maxDoubled = 5
)

// isSettling says whether a service that was first seen at born is still so new that its calls follow the rules at once.
func isSettling(born, now, dwell time.Duration) bool { return now-born < min(dwell, settles) }

// recovery times the return of calls to a better target. A port has one for its own calls. Each exporter of a dependency has
// one too, because this cluster's calls may never have gone there.
type recovery struct {
	// since is when the reason to return arose; 0 is none.
	since time.Duration
	// returned is when the last return began; 0 once judge has settled it.
	returned time.Duration
	// doubled is how often the dwell time is doubled because earlier returns did not last.
	doubled uint8
}

// begins is when the dwell time ends.
func (r *recovery) begins(dwell time.Duration) time.Duration { return r.since + dwell<<r.doubled }

// skipDwell lets the return begin at a given time, and forgets earlier failures.
func (r *recovery) skipDwell(at, dwell time.Duration) { r.since, r.doubled = max(1, at-dwell), 0 }

// judge doubles the dwell time if calls leave soon after they had returned, and resets it once they have stayed.
// It returns when they will have stayed long enough; 0 if no return is waiting for that.
func (r *recovery) judge(now, dwell time.Duration, leaves bool) (trusted time.Duration) {
	trusted = r.returned + calm*(dwell<<r.doubled)
	switch {
	case r.returned == 0 || now < r.returned:
	case now >= trusted:
		r.returned, r.doubled = 0, 0
	case leaves:
		r.returned, r.doubled = 0, min(r.doubled+1, maxDoubled)
	default:
		return trusted
	}
	return 0
}
