package resilience

import (
	"errors"
	"testing"
	"time"

	"pgregory.net/rapid"
)

func TestRetriesAreAFifthOfTheTrafficAndTenPerSecond(t *testing.T) {
	b, clock := bookOf(t, nil)
	target := b.Target(Key{checkout, "a"})
	for range 1000 {
		connect(t, target, NoFailure)
	}
	allowed := 0
	for range 1000 {
		a, err := target.Begin(Call{RetryOf: target})
		if errors.Is(err, ErrBudget) {
			continue
		}
		allowed++
		a.Refused(Nobodys)
	}
	if want := 200 + 100; allowed != want { // of ten seconds
		t.Errorf("%d retries were allowed, want %d", allowed, want)
	}
	clock.now += 20 * time.Second
	if _, err := target.Begin(Call{RetryOf: target}); err != nil {
		t.Errorf("a quiet target has no retry: %v", err)
	}
	other := b.Target(Key{cart, "a"})
	if _, err := other.Begin(Call{RetryOf: other}); err != nil {
		t.Errorf("another service pays for it: %v", err)
	}
}

// Whatever the traffic, a retry is allowed only where those of the window, itself
// included, are within the budget of the window's first attempts.
func TestPropertyBudget(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := DefaultConfig()
		c.RetryPercent, c.RetryMin = rapid.IntRange(0, 100).Draw(t, "percent"), rapid.IntRange(0, 20).Draw(t, "min")
		var b budget
		var firsts, retries []time.Duration
		now := time.Duration(0)
		for range rapid.IntRange(1, 400).Draw(t, "steps") {
			now += time.Duration(rapid.IntRange(0, 500).Draw(t, "ms")) * time.Millisecond
			if rapid.Bool().Draw(t, "first") {
				b.first(now, c)
				firsts = append(firsts, now)
				continue
			}
			if !b.take(now, c) {
				continue
			}
			retries = append(retries, now)
			// A window forgets by slots, so that it may know one slot less.
			most := since(firsts, now-c.Window)*c.RetryPercent/100 + 10*c.RetryMin
			if got := since(retries, now-c.Window+c.Window/slots); got > most {
				t.Fatalf("%d retries within the window, want at most %d", got, most)
			}
		}
	})
}

func since(at []time.Duration, from time.Duration) (n int) {
	for _, t := range at {
		if t >= from {
			n++
		}
	}
	return n
}

func TestTheMinimumIsKeptForRetriesThatMayHelp(t *testing.T) {
	b, _ := bookOf(t, nil)
	failing, other := b.Target(Key{checkout, "a"}), b.Target(Key{checkout, "b"})
	for range 100 {
		r, _ := failing.BeginRequest(Call{}, false)
		r.Answered(Services)
		r.Done()
	}
	allowed := func(at *Target) (n int) {
		for ; n < 1000; n++ {
			if _, err := at.Begin(Call{RetryOf: failing}); err != nil {
				break
			}
		}
		return n
	}
	if here, there := allowed(failing), allowed(other); here != 20 || there != 100 {
		t.Errorf("%d retries where all fail, and %d elsewhere; want 20 and 100", here, there)
	}
}
