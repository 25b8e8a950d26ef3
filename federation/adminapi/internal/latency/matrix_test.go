package latency

import (
	"fmt"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// world is cluster a in region east, and clusters b and c in region west.
type world struct {
	Matrix
	now time.Duration
}

func member(name, region string) reconcile.MemberView {
	return reconcile.MemberView{Member: federation.Member{Name: federation.ClusterName(name), Region: federation.Region(region)}}
}

func up(ms int) federation.Leg {
	return federation.Leg{From: "a", To: "b", Up: true, RTT: time.Duration(ms) * time.Millisecond}
}

// hold observes the same links for d, and returns the pair east → west.
func (w *world) hold(d time.Duration, links ...federation.Leg) explain.RegionPair {
	v := &reconcile.View{Members: []reconcile.MemberView{member("a", "east"), member("b", "west"), member("c", "west")}, Legs: links}
	for end := w.now + d; w.now < end; w.now += Interval {
		w.Observe(v, w.now)
	}
	return w.Latency(w.now).Pairs[0]
}

func TestASpikeShowsInP99UntilItLeavesTheWindow(t *testing.T) {
	var w world
	w.hold(Window, up(60))
	if got := w.hold(10*time.Second, up(200)); got.State != explain.PairSlow || got.P50MS != 60 || got.P99MS != 200 || got.UsualMS != 60 {
		t.Errorf("during the spike: %+v", got)
	}
	if got := w.hold(time.Minute, up(60)); got.State != explain.PairOK || got.P99MS != 200 {
		t.Errorf("after the spike: %+v", got)
	}
	if got := w.hold(Window, up(60)); got.P99MS != 60 {
		t.Errorf("a window later: %+v", got)
	}
}

func TestStates(t *testing.T) {
	down := federation.Leg{From: "a", To: "c", Down: true}
	estimate := federation.Leg{From: "a", To: "c", Estimated: true, RTT: time.Second}
	lossy, old := up(60), up(500)
	lossy.Loss, old.Age = 0.02, time.Minute
	for _, c := range []struct {
		links []federation.Leg
		state explain.PairState
		rtt   float64
	}{
		{[]federation.Leg{up(60), estimate}, explain.PairOK, 60},
		{[]federation.Leg{estimate}, explain.PairEstimated, 1000},
		{[]federation.Leg{up(60), down}, explain.PairPartial, 60},
		{[]federation.Leg{up(200), down}, explain.PairSlow, 200},
		{[]federation.Leg{down}, explain.PairDown, 0},
		{[]federation.Leg{lossy}, explain.PairLossy, 60},
		{[]federation.Leg{old}, explain.PairStale, 60},
		{nil, explain.PairStale, 60},
		{[]federation.Leg{{From: "a", To: "b"}}, explain.PairUnknown, 0},
	} {
		var w world
		w.hold(time.Minute, up(60))
		if got := w.hold(Interval, c.links...); got.State != c.state || got.RTTMS != c.rtt {
			t.Errorf("%+v: got %+v, want %s at %v ms", c.links, got, c.state, c.rtt)
		}
	}
}

func TestHistoryKeepsOneHourWithItsGaps(t *testing.T) {
	var w world
	w.hold(2*Retention, up(60))
	w.hold(Step, federation.Leg{From: "a", To: "b", Down: true})
	w.now += Step // no samples
	w.hold(Step, up(70))
	points := w.History("east", "west", w.now).Points
	if len(points) != 360 || points[0].AgeMS != Retention.Milliseconds() {
		t.Fatalf("%d points from %+v", len(points), points[0])
	}
	want := [4]explain.LatencyPoint{{AgeMS: 40_000, P50MS: 60, P99MS: 60}, {AgeMS: 30_000, Down: true}, {AgeMS: 20_000}, {AgeMS: 10_000, P50MS: 70, P99MS: 70}}
	if got := [4]explain.LatencyPoint(points[356:]); got != want {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestPairsAreBoundedAndOurOwnAreKept(t *testing.T) {
	v := &reconcile.View{}
	for i := range 50 {
		v.Members = append(v.Members, member(fmt.Sprint("c", i), fmt.Sprintf("r%02d", i)))
		for j := range 50 {
			v.Legs = append(v.Legs, federation.Leg{From: v.Members[i].Name, To: federation.ClusterName(fmt.Sprint("c", j)), Up: true, RTT: time.Millisecond})
		}
	}
	v.Members[49].Self = true
	var m Matrix
	m.Observe(v, 0)
	if got := m.Latency(0); len(got.Pairs) != MaxPairs || got.Omitted != 2500-MaxPairs || len(m.History("r49", "r48", 0).Points) != 1 {
		t.Errorf("%d pairs, %d omitted", len(got.Pairs), got.Omitted)
	}
}
