package table_test

import (
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func TestQuantilesOfOlderGatewaysAreInterpolatedInTheirBucket(t *testing.T) {
	var fast, slow table.RequestStats
	if got := fast.Quantile(0.5); got != 0 {
		t.Errorf("the median of nothing is %s", got)
	}
	for range 80 {
		fast.Observe(75*time.Millisecond, false) // a bound belongs to the bucket below it
	}
	for range 20 {
		slow.Observe(time.Hour, true)
	}
	clear(slow.Fine[:])
	all := fast.Plus(slow)
	for q, want := range map[float64]time.Duration{0.4: 62500 * time.Microsecond, 0.8: 75 * time.Millisecond, 0.99: 10 * time.Second} {
		if got := all.Quantile(q); got != want {
			t.Errorf("quantile %g is %s, want %s", q, got, want)
		}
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
