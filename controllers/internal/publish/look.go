package publish

import (
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/plan"
)

// LookAgain is the pause between two questions about a look that is under way.
const LookAgain = 200 * time.Millisecond

// Looker is the part of *engine.Engine that checks destinations before a move. A controller whose engine lacks it sends no checks.
type Looker interface {
	Look(key string, what func() federation.Look) (done bool)
	Plan(plan.Change) (plan.Plan, error)
}

var _ Looker = (*engine.Engine)(nil)
