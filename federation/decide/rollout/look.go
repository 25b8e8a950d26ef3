package rollout

import (
	"cmp"
	"fmt"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// Outlook is what is known of the destinations of a wave.
type Outlook struct {
	// Pending says that their checks are under way.
	Pending bool
	// Failure describes the destinations that fail. Warning describes those that are unproved or lack capacity.
	Failure, Warning string
}

// lookAgain is how often a pending Outlook is asked for.
const lookAgain = 200 * time.Millisecond

// lookFirst delays a gated wave until its destination clusters are checked, returning nil and a retry delay meanwhile. If a destination
// fails, it marks the rollout as rolled back. A warning stays until a later wave replaces it.
func (c change) lookFirst(r federation.Rollout) (*federation.Rollout, time.Duration) {
	var outlook Outlook
	if c.in.Look != nil && gated(*c.p.Rollout) && r.Phase == federation.RolloutProgressing {
		outlook = c.in.Look(c.p, reached(*c.p.Rollout, r.Wave, c.in.Members))
	}
	switch r.Warning = cmp.Or(outlook.Warning, r.Warning); {
	case outlook.Pending:
		return nil, lookAgain
	case outlook.Failure != "":
		r.Phase, r.Reason = federation.RolloutRolledBack, ReasonGateFailed
		r.Message = fmt.Sprintf("wave %d has not begun, because %s: %s", r.Wave+1, outlook.Failure, rolledBack(r))
	case r.Warning != "":
		r.Message += "; warning before the move: " + r.Warning
	}
	return &r, 0
}
