package engine

import (
	"errors"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/plan"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/federation/routing"
)

// The reasons for which an engine cannot plan.
var (
	// ErrNotLeading: another replica leads, and knows more.
	ErrNotLeading = errors.New("this replica does not lead")
	// ErrNotDecided: there is no federation, or its policy store has not been read yet.
	ErrNotDecided = errors.New("the federation is not known here yet: no MeshFederation is in force, or the policy store has not been read")
)

// Plan predicts what a change of this cluster's policies would do, from what the last
// round knew. It changes nothing, here or elsewhere. Errors are ErrNotLeading,
// ErrNotDecided and those of plan.Make. The admin endpoint calls it.
func (e *Engine) Plan(c plan.Change) (plan.Plan, error) {
	world, err := lastDecided(e, (*reconcile.State).World)
	if err != nil {
		return plan.Plan{}, err
	}
	return plan.Make(world, c)
}

// Fleet is what the last round knew, for routing.Simulate: a copy that nobody changes. Errors
// are ErrNotLeading and ErrNotDecided.
func (e *Engine) Fleet() (routing.Fleet, error) { return lastDecided(e, (*reconcile.State).Fleet) }

// lastDecided only takes a copy: a plan takes long, and rounds must not wait for it.
func lastDecided[T plan.World | routing.Fleet](e *Engine, take func(*reconcile.State) (T, bool)) (last T, err error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	if e.role.Load().epoch == 0 {
		return last, ErrNotLeading
	}
	last, ok := take(e.state)
	if !ok {
		return last, ErrNotDecided
	}
	return last, nil
}

// Explain decides the chosen ports once more by what is known now, and keeps nothing of it; nil
// chooses all. ErrNotDecided says that nothing is decided here yet, though gateways may go on by
// an earlier table.
func (e *Engine) Explain(only func(federation.ServicePort) bool) ([]routing.Decision, error) {
	e.mu.Lock()
	defer e.mu.Unlock()
	decisions, ok := e.state.Explain(only)
	if !ok {
		return nil, ErrNotDecided
	}
	return decisions, nil
}
