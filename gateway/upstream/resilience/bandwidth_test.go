package resilience

import (
	"maps"
	"testing"

	"pgregory.net/rapid"

	"github.com/causeway-mesh/causeway/federation"
)

// Bulk shares what the interactive leave, and leaves them what they want.
func TestBulkNeverStarvesTheInteractive(t *testing.T) {
	const limit = 1000_000
	wants := []int64{Unpaced, Unpaced, Unpaced, 20_000, 1_000, 50_000} // three copies, and who talks
	flows := make([]Flow, len(wants))
	for i, w := range wants {
		flows[i] = Flow{Rate: min(w, limit/3), Pace: Unpaced} // the first moment: bulk has all
	}
	for second := range 10 {
		pace := alike(limit, flows)
		var sum int64
		for i, w := range wants {
			flows[i] = Flow{Rate: min(w, pace), Pace: pace}
			if w != Unpaced && flows[i].Rate < w {
				t.Errorf("second %d: who wants %d gets %d", second, w, flows[i].Rate)
			}
			sum += flows[i].Rate
		}
		if sum > limit*9/10 || sum < limit*8/10 {
			t.Errorf("second %d: %d of %d are used", second, sum, limit)
		}
	}
	if pace := alike(limit, flows[3:]); pace != Unpaced {
		t.Errorf("the copies have ended, and the rest is paced to %d", pace)
	}
}

func TestPropertyPace(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		limit := rapid.Int64Range(1, 1<<40).Draw(t, "limit")
		flows := make([]Flow, rapid.IntRange(0, 20).Draw(t, "flows"))
		for i := range flows {
			flows[i] = Flow{Rate: rapid.Int64Range(0, 1<<41).Draw(t, "rate"), Pace: Unpaced}
		}
		pace := alike(limit, flows)
		var sum int64
		slowed := 0
		for _, f := range flows {
			sum += min(f.Rate, pace)
			if f.Rate > pace {
				slowed++
			}
		}
		if sum > max(limit, int64(len(flows))) { // a pace is at least a byte
			t.Fatalf("%d of %d after pacing to %d", sum, limit, pace)
		}
		if slowed == 0 && pace != Unpaced {
			t.Fatalf("a pace of %d that slows nobody", pace)
		}
		if slowed > 0 && pace < (limit-limit*spare/100)/int64(len(flows)) {
			t.Fatalf("%d is less than a fair share", pace)
		}
	})
}

// alike is the pace where all are of one class.
func alike(limit int64, flows []Flow) int64 {
	return Bandwidth{Cluster: limit}.Paces(flows)[federation.PriorityNormal]
}

func TestBulkSharesTheBandwidthByItsClasses(t *testing.T) {
	const high, normal, low = federation.PriorityHigh, federation.PriorityNormal, federation.PriorityLow
	type classes = map[federation.Priority]int64
	flows := []Flow{{high, 1e9, Unpaced}, {"", 1e9, Unpaced}, {low, 1e9, Unpaced}, {low, 60, Unpaced}} // the last one talks
	for name, c := range map[string]struct {
		Bandwidth
		want classes
	}{
		"by their weights":            {Bandwidth{Cluster: 2400}, classes{high: 1600, normal: 400, low: 100}},
		"one has a limit":             {Bandwidth{Classes: classes{low: 1000}}, classes{high: Unpaced, normal: Unpaced, low: 840}},
		"others get what that leaves": {Bandwidth{Cluster: 2400, Classes: classes{high: 1000}}, classes{high: 900, normal: 960, low: 240}},
	} {
		if got := c.Paces(flows); !maps.Equal(got, c.want) {
			t.Errorf("%s: %v, want %v", name, got, c.want)
		}
	}
}
