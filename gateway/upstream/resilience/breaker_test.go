package resilience

import (
	"errors"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
)

func TestBreakerOpensAtEachLimitAndClosesWithRoom(t *testing.T) {
	b, _ := bookOf(t, func(c *Config) { c.MaxConnections, c.MaxPending, c.MaxRequests = 3, 2, 1 })
	target := b.Target(Key{checkout, "a"})
	begin := func() *Attempt {
		t.Helper()
		a, err := target.Begin(Call{})
		if err != nil {
			t.Fatal(err)
		}
		return a
	}
	full := func(why string) {
		t.Helper()
		if _, err := target.Begin(Call{}); !errors.Is(err, ErrFull) {
			t.Errorf("%s: %v, want %v", why, err, ErrFull)
		}
	}
	first, second := begin(), begin()
	full("two are pending")
	first.Accepted()
	third := begin()
	full("one has been accepted, two are pending")
	second.Accepted()
	third.Accepted()
	full("three are open")
	first.Ended(NoFailure)
	first.Ended(NoFailure) // no effect
	begin().Refused(Nobodys)
	begin().Accepted()
	full("three are open again")

	r, err := target.BeginRequest(Call{}, false)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := target.BeginRequest(Call{}, false); !errors.Is(err, ErrFull) {
		t.Errorf("a second request: %v", err)
	}
	r.Done()
	r.Done()
	if _, err := target.BeginRequest(Call{}, false); err != nil {
		t.Error(err)
	}
}

// What attempts take they give back, however they end.
func TestPropertyBreakerGivesBack(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		now := time.Duration(0)
		book, _ := NewBook(DefaultConfig(), func() time.Duration { return now }) // the defaults are valid
		target := book.Target(Key{checkout, "a"})
		var open []*Attempt
		for range rapid.IntRange(0, 60).Draw(t, "steps") {
			now += time.Second
			switch v := Verdict(rapid.IntRange(0, 3).Draw(t, "verdict")); rapid.IntRange(0, 3).Draw(t, "step") { //nolint:gosec // 0 to 3
			case 0, 1:
				a, err := target.Begin(rapid.SampledFrom([]Call{{}, {RetryOf: target}}).Draw(t, "call"))
				if errors.Is(err, ErrBudget) && target.failsAll() { // a target that refuses all calls has no minimum of retries
					continue
				}
				if err != nil {
					t.Fatal(err)
				}
				open = append(open, a)
			case 2:
				if len(open) > 0 && open[0].pending {
					open[0].Accepted()
				}
			case 3:
				if len(open) > 0 {
					open[0].Refused(v)
					open[0].Ended(v)
					open = open[1:]
				}
			}
		}
		for _, a := range open {
			a.Refused(Nobodys)
			a.Ended(Nobodys)
		}
		if target.breaker.use != (Use{}) {
			t.Fatalf("%+v are left", target.breaker.use)
		}
	})
}

func TestOverloadedTeachesALimitThatIsForgotten(t *testing.T) {
	b, clock := bookOf(t, nil)
	target := b.Target(Key{checkout, "a"})
	for range 8 {
		a, err := target.Begin(Call{})
		if err != nil {
			t.Fatal(err)
		}
		a.Accepted()
	}
	if !target.Takes(degraded.Own, degraded.Kind{}, 0) {
		t.Fatal("it does not take its turn, and nothing has happened")
	}
	connect(t, target, TooMuch)
	if target.Takes(degraded.Own, degraded.Kind{}, 0) {
		t.Error("it said that it is overloaded, and takes its turn")
	}
	if a, err := target.Begin(Call{}); err != nil {
		t.Errorf("if nothing else is left it is asked all the same: %v", err)
	} else {
		a.Refused(Nobodys)
	}
	clock.now += 2 * time.Second
	if !target.Takes(degraded.Own, degraded.Kind{}, 0) {
		t.Error("it is not asked again after two seconds")
	}
	clock.now += time.Minute
	if n := target.breaker.limit(clock.now, target.cfg); n != target.cfg.MaxConnections {
		t.Errorf("the limit is %d long after", n)
	}
}

func TestGatewaysThatAreShortOfCPUGetLittleMoreThanTheyAccept(t *testing.T) {
	b, now := bookOf(t, nil)
	target := b.Target(Key{checkout, "a"})
	pending := func() (n int) {
		var attempts []*Attempt
		for range 1000 {
			if a, err := target.Begin(Call{}); err == nil {
				attempts = append(attempts, a)
			} else if !errors.Is(err, ErrBacklog) {
				t.Fatal(err)
			}
		}
		for _, a := range attempts {
			a.Refused(Nobodys)
		}
		return len(attempts)
	}
	refused, _ := target.Begin(Call{})
	for range 500 {
		connect(t, target, NoFailure)
	}
	if refused.Refused(Backlogged); pending() != 300 || target.Fails() {
		t.Errorf("after a refusal, %d attempts may wait; the target fails: %t", pending(), target.Fails())
	}
	for range 505 {
		connect(t, target, NoFailure)
	}
	if got := pending(); got != 351 {
		t.Errorf("after further acceptances, %d attempts may wait", got)
	}
	if now.now += 6 * time.Second; pending() != 1000 {
		t.Errorf("6 s after the refusal, %d attempts may wait", pending())
	}
}
