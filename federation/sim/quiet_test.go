//go:build !race

package sim

import (
	"testing"
	"testing/synctest"
	"time"
)

// watched runs a quiet world and returns its false verdicts.
func watched(t *testing.T, q Quiet) (all []FalseVerdict) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		if err := q.Run(t, func(f FalseVerdict) { all = append(all, f) }); err != nil {
			t.Error(err)
		}
	})
	return all
}

// The figure false_verdicts in small: make bench-false-verdicts is the long one.
func TestWhoIsUpIsReachableUnderLoss(t *testing.T) {
	for _, f := range watched(t, Quiet{Seed: 1, Clusters: 5, Loss: 0.05, Length: 2 * time.Minute}) {
		t.Error(f)
	}
}

// The first four have a way to the last only by others, of which none is known to have one. Under loss there
// are two such others: a single connection loses three segments in a row now and then, which no relay can make up for (ADR 19).
func TestWhoIsHeardByOthersOnlyIsReachableUnderLoss(t *testing.T) {
	for clusters, loss := range map[int]float64{6: 0, 7: 0.05} {
		last := clusters - 1
		apart := [][2]int{{0, last}, {1, last}, {2, last}, {3, last}}
		for _, large := range []bool{false, true} {
			for _, f := range watched(t, Quiet{Seed: 1, Clusters: clusters, Large: large, Loss: loss, Apart: apart, Length: 5 * time.Minute}) {
				t.Errorf("%d clusters, large %t: %s", clusters, large, f)
			}
		}
	}
}

// The count can fail: a network that hardly carries anything is more than gossip bears.
func TestFalseVerdictsAreCounted(t *testing.T) {
	all := watched(t, Quiet{Seed: 1, Clusters: 3, Loss: 0.45, Length: 5 * time.Minute})
	if len(all) == 0 {
		t.Fatal("nothing was called anything but Reachable at 45 % loss")
	}
	t.Logf("%d, the first: %s", len(all), all[0])
}
