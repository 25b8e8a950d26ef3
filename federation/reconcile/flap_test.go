package reconcile

import (
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// toldOf follows for a minute what is told of a port with so many endpoints ready at each moment, and
// returns when that has changed. It may never be more than is so.
func toldOf(t *testing.T, sole bool, ready func(now time.Duration) uint32) (changes []time.Duration) {
	t.Helper()
	all, port, last := flaps{}, federation.ServicePort{Port: 80}, ready(0)
	for now := time.Duration(0); now < time.Minute; now += 10 * time.Millisecond {
		own := map[federation.ServicePort]federation.Health{port: {Ready: ready(now), Total: 100}}
		told := all.damp(own, func(federation.ServiceName) bool { return sole }, time.Hour+now)[port].Ready
		if told > ready(now) || own[port].Ready != ready(now) {
			t.Fatalf("after %s %d are told and %d kept, of %d", now, told, own[port].Ready, ready(now))
		}
		if told != last {
			last, changes = told, append(changes, now)
		}
	}
	return changes
}

// docs/design/guarantees.md, row 27.
func TestAnEndpointThatFlapsIsNoNewsUntilItStops(t *testing.T) {
	const stops = 40 * time.Second
	for _, half := range []time.Duration{time.Second, 500 * time.Millisecond, 50 * time.Millisecond} {
		got := toldOf(t, false, func(now time.Duration) uint32 { return 1 - uint32(min(now, stops)/half%2) })
		if len(got) != 6 || got[5] < stops || got[5] > stops+flapWithin {
			t.Errorf("with a change each %s others hear of one at %v, want three falls, two rises, and the end", half, got)
		}
	}
}

func TestChangesThatAreNoFlapsAreToldAtOnce(t *testing.T) {
	for step, ready := range map[time.Duration]func(n uint32) uint32{
		2 * time.Second:        func(n uint32) uint32 { return n % 2 },                   // a rollout
		500 * time.Millisecond: func(n uint32) uint32 { return max(n, 60) - min(n, 60) }, // all go one by one, and come back
	} {
		got := toldOf(t, false, func(now time.Duration) uint32 { return ready(uint32(now / step)) })
		if want := int(time.Minute/step) - 1; len(got) != want {
			t.Errorf("%d of %d changes are told", len(got), want)
		}
	}
}

func TestTheLastEndpointOfAServiceIsNeverHidden(t *testing.T) {
	if got := toldOf(t, true, func(now time.Duration) uint32 { return uint32(now / time.Second % 2) }); len(got) != 59 {
		t.Errorf("%d of 59 changes are told", len(got))
	}
}
