package table_test

import (
	"slices"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func TestRequestStatsAddUp(t *testing.T) {
	var fast, slow table.RequestStats
	if got := fast.Quantile(0.5); got != 0 {
		t.Errorf("the median of nothing is %s", got)
	}
	for range 80 {
		fast.Observe(75*time.Millisecond, false)
	}
	for range 20 {
		slow.Observe(time.Hour, true)
	}
	all := fast.Plus(slow)
	if at := slices.Index(table.DurationBounds(), 75*time.Millisecond); all.Durations[at] != 80 || all.Durations[len(all.Durations)-1] != 20 {
		t.Errorf("the buckets are %v, want a bound in the bucket below it", all.Durations)
	}
	if all.Rate() != 10 || all.ErrorRatio() != 0.2 {
		t.Errorf("%g requests per second, of which %g fail", all.Rate(), all.ErrorRatio())
	}
}

func TestQuantilesAreWithinATenthOfTheSamples(t *testing.T) {
	for median := 100 * time.Microsecond; median < 30*time.Second; median += median / 37 {
		var usual, tail table.RequestStats
		for range 98 {
			usual.Observe(median, false)
		}
		tail.Observe(3*median, false)
		tail.Observe(time.Hour, true)
		for q, want := range map[float64]time.Duration{0.5: median, 0.98: median, 0.99: 3 * median} {
			if got := usual.Plus(tail).Quantile(q); (got - want).Abs() > want/10 {
				t.Fatalf("quantile %g is %s, want %s", q, got, want)
			}
		}
	}
}
