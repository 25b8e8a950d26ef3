package engine

import (
	"crypto/rand"
	"errors"
	"fmt"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/plan"
	"github.com/causeway-mesh/causeway/federation/decide/rollout"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/reconcile"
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

// Look asks clusters to check their pods before a move, and reports whether they have finished. Each batch of ports has federation.LookTimeout. The
// results are then in View and Plan. It does not block: poll it with the same key. It calls what() only to build a new request, and assigns
// the ID itself.
func (e *Engine) Look(key string, what func() federation.Look) (done bool) {
	l := &e.looks
	l.underWay(e.View(), e.now())
	l.mu.Lock()
	look := l.all[key]
	done = look != nil && look.done()
	l.mu.Unlock()
	if look != nil {
		return done
	}
	look = &ownLook{Look: what()}
	look.ID = rand.Text() // nobody has answered it, so Answered says whether anybody could
	if len(look.Ports) == 0 || e.View().Answered(look.Look) {
		return true
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.all == nil {
		l.all = map[string]*ownLook{}
	}
	l.all[key] = look
	e.touch()
	return false
}

// lookAtWave checks the clusters to which a rollout wave would move traffic, without blocking. It implements rollout.Inputs.Look.
func (e *Engine) lookAtWave(p federation.Policy, callers []federation.ClusterName) rollout.Outlook {
	predict := func() (plan.Plan, error) {
		world, err := lastDecided(e, (*reconcile.State).World)
		if err != nil {
			return plan.Plan{}, err
		}
		return plan.OfWave(world, p, callers)
	}
	var after plan.Plan
	var err error
	looking := !e.Look(fmt.Sprint("wave ", p.ID, p.Revision, len(callers)), func() federation.Look {
		var before plan.Plan
		before, err = predict()
		return before.Look()
	})
	if !looking && err == nil {
		after, err = predict()
	}
	switch {
	case errors.Is(err, ErrNotLeading), errors.Is(err, ErrNotDecided): // the leader has just changed
		return rollout.Outlook{Pending: true}
	case err != nil:
		return rollout.Outlook{Warning: "its destinations are unknown: " + err.Error()}
	}
	switch d := after.Decide(federation.MoveWave, looking); d.Action {
	case federation.MoveWait:
		return rollout.Outlook{Pending: true}
	case federation.MoveRefuse:
		return rollout.Outlook{Failure: d.Why}
	default:
		return rollout.Outlook{Warning: d.Why}
	}
}
