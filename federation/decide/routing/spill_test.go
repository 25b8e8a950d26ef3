package routing_test

import (
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// fleet drives Compute through time.
type fleet struct {
	in     routing.Inputs
	state  routing.State
	now    time.Duration
	result routing.Result
}

// spilling is the world with a policy: us-east, then us-west; ten endpoints each.
func spilling(change func(*federation.Rules)) *fleet {
	in := ordered(func(p *federation.Policy) {
		p.Spill.Threshold = 700
		if change != nil {
			change(&p.Rules)
		}
	})
	f := &fleet{in: in, now: time.Hour}
	f.ready("us-east", 10, 10)
	f.ready("us-west", 10, 10)
	f.after(0)
	f.after(time.Minute)
	return f
}

func (f *fleet) ready(c federation.ClusterName, ready, total uint32) {
	r := held(c, ready)
	one := r[port]
	one.Total = total
	r[port] = one
	f.in.Health[c] = r
}

func (f *fleet) load(c federation.ClusterName, capacity uint32, perMille uint16) {
	r := f.in.Health[c][port]
	r.Capacity, r.Load = capacity, federation.Measure{Known: true, PerMille: perMille}
	f.in.Health[c][port] = r
}

func (f *fleet) after(d time.Duration) {
	f.now += d
	f.result, f.state = routing.Compute(f.in, f.state, f.now)
}

// until computes at each tick.
func (f *fleet) until(d time.Duration) {
	for end := f.now + d; f.now < end; {
		f.after(500 * time.Millisecond)
	}
}

func (f *fleet) shares() (out map[federation.ClusterName]uint16) {
	out = map[federation.ClusterName]uint16{}
	for _, tier := range f.result.Table.Routes[port].Tiers {
		for _, t := range tier.Targets {
			if t.Share > 0 {
				out[t.Cluster] = t.Share
			}
		}
	}
	return out
}

func (f *fleet) want(t *testing.T, when string, east, west uint16) {
	t.Helper()
	if got := f.shares(); got["us-east"] != east || got["us-west"] != west {
		t.Errorf("%s: %v, want %d to us-east and %d to us-west", when, got, east, west)
	}
}

// With a threshold of 70 % and 8, 5 and 3 of 10 ready a target keeps 100, 71.4 and 42.9 %.
func TestSpillIsProportional(t *testing.T) {
	f := spilling(nil)
	f.want(t, "all ready", 1000, 0)
	for _, step := range []struct {
		ready      uint32
		east, west uint16
	}{{8, 1000, 0}, {5, 714, 286}, {3, 429, 571}, {10, 1000, 0}} {
		f.ready("us-east", step.ready, 10)
		f.until(time.Minute)
		f.want(t, "steps", step.east, step.west)
	}
}

func TestVoluntaryMovesRampInBothDirectionsAndHardLossDoesNot(t *testing.T) {
	f := spilling(func(r *federation.Rules) { r.Spill.Ramp, r.Spill.Dwell = 10*time.Second, 5*time.Second })
	f.ready("us-east", 5, 10)
	f.after(0)
	f.want(t, "the first step out", 900, 100)
	f.after(500 * time.Millisecond)
	f.want(t, "between steps", 900, 100)
	f.after(500 * time.Millisecond)
	f.want(t, "the second step", 800, 200)
	f.after(time.Second)
	f.want(t, "the end", 714, 286)

	f.ready("us-east", 0, 10)
	f.after(0)
	f.want(t, "hard loss", 0, 1000)

	f.ready("us-east", 10, 10)
	f.after(0)
	f.until(4500 * time.Millisecond)
	f.want(t, "while it has to prove itself", 0, 1000)
	if !f.result.Decisions[port].Waiting {
		t.Error("the decision does not say that it waits")
	}
	f.after(500 * time.Millisecond)
	f.want(t, "the first step back", 100, 900)
	f.until(9 * time.Second)
	f.want(t, "back", 1000, 0)
}

// One pod of ten that comes back does not pull all traffic home.
func TestFirstPodAtHomeTakesOnlyItsPart(t *testing.T) {
	f := spilling(nil)
	f.ready("us-east", 0, 10)
	f.after(time.Second)
	f.ready("us-east", 1, 10)
	f.until(time.Minute)
	f.want(t, "one pod of ten", 143, 857)
}

func TestFloorTakesATargetOffButNeverAll(t *testing.T) {
	f := spilling(func(r *federation.Rules) { r.Spill.Floor = 300 })
	f.ready("us-east", 2, 10)
	f.until(time.Minute)
	f.want(t, "below the floor", 0, 1000)
	f.ready("us-west", 2, 10)
	f.until(time.Minute)
	f.want(t, "both below the floor", 583, 417)
}

// Whatever a fleet looks like, the shares of a route with a target are a whole, and while
// another target stands above the floor none below it takes new connections in the end.
func TestPropertyFloor(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		in := anyInputs(t)
		floor := rapid.Uint16Range(1, 1000).Draw(t, "floor")
		p := &federation.Policy{PolicyVersion: asks(), Order: 0}
		p.Spill.Floor = floor
		in.Policies = []*federation.Policy{p}
		result, _ := routing.Compute(in, routing.State{}, 0)
		sum, above := 0, false
		below := func(c routing.Candidate) bool {
			return c.HealthKnown && c.Ready*1000 < c.Total*uint32(floor)
		}
		cs := result.Decisions[port].Candidates
		for _, c := range cs {
			sum += int(c.Share)
			above = above || c.In && !c.LastResort && !below(c)
		}
		for _, c := range cs {
			if above && c.Share > 0 && below(c) {
				t.Fatalf("%s takes %d with %d of %d ready", c.Cluster, c.Share, c.Ready, c.Total)
			}
		}
		if any := len(result.Table.Routes[port].Tiers) > 0; any && sum != 1000 || !any && sum != 0 {
			t.Fatalf("the shares add up to %d", sum)
		}
	})
}

// A target with half its pods ready, and nothing else amiss, keeps ready/threshold.
func TestPropertyProportionalSpill(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		threshold := rapid.Uint16Range(1, 1000).Draw(t, "threshold")
		total := rapid.Uint32Range(1, 50).Draw(t, "total")
		ready := rapid.Uint32Range(1, total).Draw(t, "ready")
		in := ordered(func(p *federation.Policy) { p.Spill.Threshold = threshold })
		f := &fleet{in: in}
		f.ready("us-east", ready, total)
		f.ready("us-west", 1, 1)
		f.after(0)
		want := min(1000, float64(ready)/float64(total)*1000*1000/float64(threshold))
		if got := float64(f.shares()["us-east"]); got < want-1 || got > want+1 {
			t.Fatalf("%d of %d ready, threshold %d: %v, want %v", ready, total, threshold, got, want)
		}
	})
}

// One fault, however long it flickers, moves a service away once and back once.
func TestPropertyNoFlap(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		f := spilling(nil)
		f.in.Policies[0].Spill.Dwell = 5 * time.Second
		moves, at := 0, winner(f)
		look := func() {
			f.after(500 * time.Millisecond)
			if now := winner(f); now != at {
				moves, at = moves+1, now
			}
		}
		f.ready("us-east", 0, 10)
		look()
		for range rapid.IntRange(0, 8).Draw(t, "flickers") {
			f.ready("us-east", rapid.Uint32Range(0, 10).Draw(t, "up"), 10)
			for range rapid.IntRange(1, 9).Draw(t, "for") { // less than the dwell time
				look()
			}
			f.ready("us-east", 0, 10)
			look()
		}
		if moves != 1 {
			t.Fatalf("while it flickered: %d transitions, want 1", moves)
		}
		f.ready("us-east", 10, 10)
		f.until(6 * time.Second)
		for range 60 { // the dwell time may be doubled by now
			f.after(5 * time.Second)
			look()
		}
		if moves != 2 || at != "us-east" {
			t.Fatalf("after it: %d transitions, to %s", moves, at)
		}
	})
}

func winner(f *fleet) federation.ClusterName {
	w, _ := f.result.Decisions[port].Winner()
	return w.Cluster
}

// Who asks for the most caution is not to have none for an hour after each change of leader.
func TestANewLeaderIsSoonAsSlowAsTheDwellTimeSays(t *testing.T) {
	f := spilling(func(r *federation.Rules) { r.Spill.Dwell = time.Hour })
	f.ready("us-east", 0, 10)
	f.after(time.Second)
	f.ready("us-east", 10, 10)
	f.until(59 * time.Minute)
	f.want(t, "before the dwell time is over", 0, 1000)
}

// What comes back and falls again has to stand longer each time.
func TestRelapseDoublesTheDwellTime(t *testing.T) {
	f := spilling(func(r *federation.Rules) { r.Spill.Dwell = 5 * time.Second })
	waits := func() time.Duration {
		f.ready("us-east", 0, 10)
		f.until(time.Second)
		f.ready("us-east", 10, 10)
		f.after(0)
		for began := f.now; ; f.after(500 * time.Millisecond) {
			if f.shares()["us-east"] > 0 {
				f.until(15 * time.Second)
				return f.now - began - 15*time.Second
			}
		}
	}
	for i, want := range []time.Duration{5, 10, 20} {
		if got := waits(); got != want*time.Second {
			t.Errorf("return %d: after %s, want %d s", i+1, got, want)
		}
	}
	f.until(10 * time.Minute)
	if got := waits(); got != 5*time.Second {
		t.Errorf("after a calm time: %s", got)
	}
}

// Headroom: of what is displaced a target gets no more than its spare capacity, and unknown
// capacity takes all.
func TestDisplacedConnectionsFindOnlyTheRoomThatThereIs(t *testing.T) {
	f := spilling(func(r *federation.Rules) { r.Priority = federation.PriorityLow })
	f.ready("us-east", 3, 10)
	f.load("us-east", 3, 3000) // nine units of demand on three
	f.until(20 * time.Second)
	f.want(t, "unknown capacity", 429, 571)

	f = spilling(func(r *federation.Rules) { r.Priority = federation.PriorityLow })
	f.ready("us-east", 3, 10)
	f.load("us-east", 3, 3000)
	f.load("us-west", 10, 900) // one unit is free
	f.after(0)
	got := candidate(t, f.result.Decisions[port], "us-west")
	if got.Want >= 400 || got.Want == 0 {
		t.Errorf("us-west is to take %d of a demand nine times its room", got.Want)
	}
	if f.result.Table.Routes[port].Shed == 0 {
		t.Error("nothing has headroom, and the lowest class is not shed")
	}
	f.in.Policies[0].Priority = federation.PriorityHigh
	f.after(0)
	if got := f.result.Table.Routes[port].Shed; got != 0 {
		t.Errorf("%d of the highest class is shed", got)
	}
}
