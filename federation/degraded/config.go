package degraded

import (
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// Config says how fast a target is held and brought back. All values are positive.
type Config struct {
	// Streak refusals in a row, or MinRefusals among twice as many calls, hold a target without a comparison.
	// Only the newest 64 calls count.
	Streak, MinRefusals int
	// HoldMin is how long the first hold lasts. Each one that follows lasts twice as long, up to HoldMax.
	HoldMin, HoldMax time.Duration
	// TrialEvery is the mean interval of trials, and Proof how long they have to be good.
	TrialEvery, Proof time.Duration
	// Ramp is how long a target that has passed its trials takes to get all of its calls again.
	Ramp time.Duration
}

// DefaultConfig brings a cured target back within 40 s.
func DefaultConfig() Config {
	return Config{Streak: 5, MinRefusals: 10, HoldMin: time.Second, HoldMax: 20 * time.Second,
		TrialEvery: 300 * time.Millisecond, Proof: 5 * time.Second, Ramp: 10 * time.Second}
}

const (
	// Without objectives, grossErrors of the calls must fail, or grossSlow must take longer than slowLimit.
	grossErrors, grossSlow = 0.1, 0.25
	slowLimit              = time.Second
	// finest is the least share that objectives can ask for. The log is too short to prove a smaller one.
	finest = 0.02
)

// measures are the ways in which calls can be bad, in the order in which they are looked at. The limit doubles several
// times, so that a service that is always slow can still get clearly slower. One with no share is not in use.
type measures [8]measure

func measuresFor(o federation.Objectives) measures {
	errors := grossErrors
	if o.Availability > 0 {
		errors = min(errors, max(finest, 2*(1-float64(o.Availability)/1e6)))
	}
	m := measures{{share: errors, horizon: slowLimit}}
	if o.LatencyP99 > 0 {
		m[1] = measure{share: finest, limit: o.LatencyP99}
	}
	for i := range 5 {
		m[2+i] = measure{share: grossSlow, limit: slowLimit << i}
	}
	m[7] = measure{share: errors, horizon: slowLimit, abandoned: true}
	return m
}
