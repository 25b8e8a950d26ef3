package resilience

import (
	"errors"
	"fmt"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
)

// Config is for each (service port, target cluster) alike. DefaultConfig is meant to be
// right without a look at it.
type Config struct {
	// RetryPercent of the first attempts within Window may be retried,
	// and RetryMin per second of it whatever the traffic. Defaults 20 and 10, as
	// in Gateway API's retry budget.
	RetryPercent, RetryMin int
	// MaxConnections, MaxPending and MaxRequests bound what one gateway has at one
	// target: accepted connections, attempts without an answer, HTTP requests.
	// Defaults 16384, 4096 and 16384.
	MaxConnections, MaxPending, MaxRequests int
	// Window is how far back the retry budget counts. Default 10 s.
	Window time.Duration
	// Streak of refusals in a row, or MinFailures of them among twice as many attempts,
	// hold a target back without a comparison. Defaults 5 and 10.
	Streak, MinFailures int
	// HoldMin is how long the first hold lasts until trials begin; it doubles with each
	// one that follows, up to HoldMax. Defaults 1 s and 20 s.
	HoldMin, HoldMax time.Duration
	// TrialEvery is the mean interval of trials, and Proof how long they have to be good.
	// Defaults 300 ms and 5 s.
	TrialEvery, Proof time.Duration
	// Ramp is how long a target that has come back takes to its full share. Default 10 s.
	Ramp time.Duration
	// LearnDouble is how fast a limit that the target's Overloaded has taught us doubles
	// again. Default 2 s.
	LearnDouble time.Duration
}

// DefaultConfig has every default.
func DefaultConfig() Config {
	d := degraded.DefaultConfig()
	return Config{
		RetryPercent: 20, RetryMin: 10, MaxConnections: 16384, MaxPending: 4096, MaxRequests: 16384,
		Window: 10 * time.Second, Streak: d.Streak, MinFailures: d.MinRefusals, HoldMin: d.HoldMin, HoldMax: d.HoldMax,
		TrialEvery: d.TrialEvery, Proof: d.Proof, Ramp: d.Ramp, LearnDouble: 2 * time.Second,
	}
}

// Validate joins all faults.
func (c Config) Validate() error {
	var errs []error
	if c.RetryPercent < 0 || c.RetryPercent > 100 || c.RetryMin < 0 {
		errs = append(errs, fmt.Errorf("retry budget of %d %% and %d per second: want 0 to 100 %%, and not less than 0", c.RetryPercent, c.RetryMin))
	}
	if min(c.MaxConnections, c.MaxPending, c.MaxRequests, c.Streak, c.MinFailures) < 1 {
		errs = append(errs, errors.New("limits and numbers of failures must be at least 1"))
	}
	if c.Window < slots || c.HoldMin <= 0 || c.HoldMax < c.HoldMin || c.TrialEvery <= 0 || c.Proof < c.TrialEvery || c.Ramp <= 0 || c.LearnDouble <= 0 {
		errs = append(errs, errors.New("times of the outlier detection must be positive, HoldMax at least HoldMin, and Proof at least TrialEvery"))
	}
	return errors.Join(errs...)
}
