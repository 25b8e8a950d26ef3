package degraded

import (
	"time"

	"github.com/causeway-mesh/causeway/federation/degraded/internal/sample"
)

// Ended is a sampled call that has ended, or has waited so long that it counts as abandoned.
type Ended struct {
	Outcome Outcome
	Took    time.Duration
}

// AppendLatest appends those of the target's newest n reads and n writes that began after since, and that say something of it.
// It changes nothing.
func (t *Target) AppendLatest(to []Ended, n int, since, now time.Duration) []Ended {
	for i := range t.classes {
		calls := sample.Newest(t.classes[i].log.Since(since), n)
		for j := range calls {
			switch took, o := calls[j].At(now); {
			case calls[j].Outcome == Refused:
				to = append(to, Ended{Refused, took})
			case o != pending && o != Void && o != Declined && o != Canceled:
				to = append(to, Ended{o, took})
			}
		}
	}
	return to
}
