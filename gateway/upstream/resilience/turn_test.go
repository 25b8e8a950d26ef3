package resilience

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

const testRoundTrip = 50 * time.Millisecond

func beginMany(t *testing.T, target *Target, n int) (attempts []*Attempt) {
	t.Helper()
	for range n {
		if target.Behind(testRoundTrip) {
			t.Fatalf("call %d of a burst has to wait", len(attempts))
		}
		a, err := target.Begin(Call{})
		if err != nil {
			t.Fatal(err)
		}
		attempts = append(attempts, a)
	}
	return attempts
}

func TestABurstGoesOutWholeAndLaterCallsWaitInOrder(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const burst, late = 200, 4
		b, now := bookOf(t, func(c *Config) { c.MaxPending = burst + late })
		target := b.Target(Key{checkout, "a"})
		pending := beginMany(t, target, burst)
		if now.now += testRoundTrip + answersWithin; !target.Behind(testRoundTrip) {
			t.Fatal("a target that answers nothing is not behind")
		}
		errGone, begun := errors.New("gone"), make(chan int, late)
		leaving, leave := context.WithCancel(t.Context())
		for i, ctx := range [late]context.Context{leaving, t.Context(), t.Context(), t.Context()} {
			go func() {
				if _, err := target.BeginInTurn(ctx, Call{}, testRoundTrip, func() error { return map[int]error{1: errGone}[i] }); err == nil {
					begun <- i
				}
			}()
			synctest.Wait()
		}
		if _, err := target.BeginInTurn(t.Context(), Call{}, testRoundTrip, nil); !errors.Is(err, ErrBacklog) {
			t.Errorf("a call beyond MaxPending gets %v", err)
		}
		leave()
		for i, a := range pending[:burst-minAhead+2] {
			if synctest.Wait(); len(begun) != max(0, i-(burst-minAhead)) {
				t.Fatalf("%d calls have begun after %d answers", len(begun), i)
			}
			a.Accepted()
		}
		if got := []int{<-begun, <-begun}; !slices.Equal(got, []int{2, 3}) {
			t.Errorf("the calls %v have begun", got)
		}
	})
}

func TestAFastTargetMayHaveMorePending(t *testing.T) {
	b, now := bookOf(t, nil)
	target := b.Target(Key{checkout, "a"})
	for _, a := range beginMany(t, target, 4000)[:3500] {
		a.Accepted()
	}
	for range 2 {
		now.now += testRoundTrip + answersWithin
		beginMany(t, target, 100)
	}
}

func TestAWindowEndsWithTheExcess(t *testing.T) {
	b, now := bookOf(t, nil)
	target := b.Target(Key{checkout, "a"})
	beginMany(t, target, 2*minWindow)[0].Refused(Backlogged)
	for range 5 {
		now.now += calmSpan / 2
		if _, err := target.Begin(Call{}); !errors.Is(err, ErrBacklog) {
			t.Fatalf("a call of the flood gets %v", err)
		}
	}
	now.now += calmSpan
	beginMany(t, target, 1000)
}
