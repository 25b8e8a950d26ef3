package telemetry

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

type calls = map[federation.ServicePort]table.PortCalls

func nothing(federation.ServicePort) time.Duration { return 0 }

func TestWhatIsAcceptedLaterThanPromisedIsCounted(t *testing.T) {
	c := NewCalls(func() time.Duration { return 0 })
	for i := range 30 {
		taken(c.Port(checkout), time.Duration(i+1)*100*time.Millisecond)
	}
	second := func(federation.ServicePort) time.Duration { return time.Second }
	if got := c.Calls(second)[checkout]; got.Late < 18 || got.Late > 20 {
		t.Errorf("20 of 30 took longer than a second: %+v", got)
	}
	if got := c.Calls(nothing)[checkout]; got.Late != 0 {
		t.Errorf("nothing is promised: %+v", got)
	}
}

func TestCallsAreForgottenAfterTheWindow(t *testing.T) {
	var now time.Duration
	c := NewCalls(func() time.Duration { return now })
	want := func(when string, want calls) {
		t.Helper()
		if d := cmp.Diff(want, c.Calls(nothing)); d != "" {
			t.Errorf("%s:\n%s", when, d)
		}
	}
	want("at first", calls{})
	taken(c.Port(checkout), time.Millisecond)
	c.Port(checkout).Count(true)
	now = 5 * time.Second
	c.Port(checkout).Count(true)
	want("within the window", calls{checkout: {Outcomes: 3, Failed: 2, Slowest: 1024 * time.Microsecond}})
	now = table.UseWindow
	want("the first two have left it", calls{checkout: {Outcomes: 1, Failed: 1}})
	now = 3 * table.UseWindow
	want("long after", calls{})
	if len(c.ports) != 0 {
		t.Errorf("%d ports are kept for nothing", len(c.ports))
	}
}

func TestSlowestIsTheNinetyNinthOfAHundred(t *testing.T) {
	c := NewCalls(func() time.Duration { return 0 })
	for range 198 {
		taken(c.Port(checkout), 10*time.Millisecond)
	}
	taken(c.Port(checkout), time.Second)
	taken(c.Port(checkout), time.Second)
	if got := c.Calls(nothing)[checkout].Slowest; got < 10*time.Millisecond || got > 12*time.Millisecond {
		t.Errorf("two of 200 are slower: %s", got)
	}
	taken(c.Port(checkout), time.Second)
	if got := c.Calls(nothing)[checkout].Slowest; got < time.Second || got > 1125*time.Millisecond {
		t.Errorf("three of 201 are: %s", got)
	}
}

func TestABucketHoldsWhatIsBelowItsEndAndNoMoreThanAnEighthBelow(t *testing.T) {
	for d := time.Duration(0); d < 100*time.Second; d += d/50 + time.Microsecond {
		u := upper(bucket(d))
		if d < 60*time.Second && d >= u {
			t.Fatalf("%s is in the bucket up to %s", d, u)
		}
		if d > 8*time.Microsecond && d < 60*time.Second && float64(u) > 1.13*float64(d+time.Microsecond) {
			t.Fatalf("%s is in the bucket up to %s", d, u)
		}
	}
}

func taken(p *PortCalls, wait time.Duration) {
	p.Count(false)
	p.Waited(wait)
}

func TestAKeptCounterCountsAgainAfterItsPortWasIdle(t *testing.T) {
	var now time.Duration
	c := NewCalls(func() time.Duration { return now })
	kept := c.Port(checkout)
	kept.Count(false)
	now = 3 * table.UseWindow
	if got := c.Calls(nothing); len(got) != 0 {
		t.Fatalf("the port is not idle: %v", got)
	}
	c.Port(checkout).Count(false)
	kept.Count(true)
	if d := cmp.Diff(calls{checkout: {Outcomes: 2, Failed: 1}}, c.Calls(nothing)); d != "" {
		t.Error(d)
	}
}
