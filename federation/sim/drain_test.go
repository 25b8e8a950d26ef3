//go:build !race

package sim

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// In seed 61, c3 is drained from 15.4 s. For shop/s0, c2 becomes ready at 29.00 s, and c1, the only other choice,
// fails at 29.15 s. Links lose segments at that time, so a reader may get c2's news by a retransmission at 29.23 s, and
// c1's by a relay at 29.20 s. In between, the drained cluster is the last resort, and rightly gets all connections. A
// check that samples every 50 ms sees them there, and not why. Few runs of the seed lose those segments, so two delays
// stand in for the loss.
func TestADrainedClusterIsTheLastResortBetweenTwoSteps(t *testing.T) {
	run := func(sampled bool) (found []Violation) {
		p := Draw(DefaultConfig(61))
		p.Faults = []Fault{
			p.Faults[0],
			{At: 28950 * time.Millisecond, For: 2 * step, Kind: Slow, A: 2, B: -1, Late: 200 * time.Millisecond},
			{At: 29100 * time.Millisecond, For: 2 * step, Kind: Slow, A: 1, B: -1, Late: 20 * time.Millisecond},
		}
		p.Gone, p.Settle, p.Only, p.sampleDrains = -1, 0, "drained", sampled
		synctest.Test(t, func(t *testing.T) { found = Run(t, p) })
		return found
	}
	if found := run(true); len(found) == 0 || found[0].At != 29250*time.Millisecond || !strings.Contains(found[0].Text, "of shop/s0:80 to c3") {
		t.Errorf("a check of samples finds %v, want shop/s0 at the drained cluster after 29.25 s", found)
	}
	if found := run(false); len(found) > 0 {
		t.Errorf("the check of every round finds %v", found)
	}
}
