package publish

import (
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/plan"
	"github.com/causeway-mesh/causeway/federation/engine"
)

// LookAgain is the requeue interval while a destination check is running.
const LookAgain = 200 * time.Millisecond

// Looker is the part of *engine.Engine that checks destination clusters before traffic moves to them. A controller skips
// those checks if its engine does not implement Looker.
type Looker interface {
	Look(key string, what func() federation.Look) (done bool)
	Plan(plan.Change) (plan.Plan, error)
}

var _ Looker = (*engine.Engine)(nil)
