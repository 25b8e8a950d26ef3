package sample

import (
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/stat"
)

// Tally counts calls by their outcome. Those that are slow and still wait count as Pending.
type Tally struct {
	By, Slow [Outcomes]int
	// All is the sum of By. It is too early to count the open calls.
	All, Open int
	// Waiting are those that count as abandoned although their clients have not left.
	Waiting int
}

// Add counts calls. Those behind a young one that is open stay open too: otherwise quick successes would be counted
// while the slow failures among them are still under way.
func (t *Tally) Add(calls []Call, now, limit time.Duration) {
	for i := range calls {
		switch waited, o := calls[i].At(now); {
		case o == Void:
		case o == Pending && waited <= min(limit, DefaultLimit):
			t.Open += len(calls) - i
			return
		case o == Pending && waited <= limit:
			t.Open++
		default:
			if t.All++; o == Abandoned && calls[i].Outcome != o {
				t.Waiting++
			}
			if t.By[o]++; waited > limit {
				t.Slow[o]++
			}
		}
	}
}

// Ended counts the calls that have an outcome.
func (t *Tally) Ended() int { return t.All - t.By[Pending] }

// Showing is the calls that have one of the signals.
func (t *Tally) Showing(s Signals) stat.Ratio {
	bad, all := 0, t.Ended()
	for o := range Outcomes {
		if s.Has(o) {
			bad += t.By[o]
		} else if s&Slowness != 0 {
			bad += t.Slow[o]
		}
	}
	if s&Slowness != 0 {
		all = t.All
	}
	return stat.Ratio{Bad: float64(bad), All: float64(all)}
}
