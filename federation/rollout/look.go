package rollout

import (
	"fmt"
	"strings"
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

const (
	// lookAgain is how often a pending Outlook is asked for.
	lookAgain = 200 * time.Millisecond
	// warningMark precedes the warning at the end of a rollout's message. The warning stays until a later wave replaces it.
	warningMark = "; warning before the move: "
)

// lookFirst delays a gated wave until its destination clusters are checked, returning nil and a retry delay meanwhile. If a destination
// fails, it marks the rollout as rolled back.
func (c change) lookFirst(r federation.Rollout) (*federation.Rollout, time.Duration) {
	if c.in.Look == nil || !gated(*c.p.Rollout) || r.Phase != federation.RolloutProgressing {
		return &r, 0
	}
	switch outlook := c.in.Look(c.p, reached(*c.p.Rollout, r.Wave, c.in.Members)); {
	case outlook.Pending:
		return nil, lookAgain
	case outlook.Failure != "":
		r.Phase, r.Reason = federation.RolloutRolledBack, ReasonGateFailed
		r.Message = fmt.Sprintf("wave %d has not begun, because %s: %s", r.Wave+1, outlook.Failure, rolledBack(r))
	case outlook.Warning != "":
		r.Message = strings.TrimSuffix(r.Message, warningIn(r.Message)) + warningMark + outlook.Warning
	}
	return &r, 0
}

func warningIn(message string) string {
	if i := strings.Index(message, warningMark); i >= 0 {
		return message[i:]
	}
	return ""
}
