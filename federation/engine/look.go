package engine

import (
	"crypto/rand"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/plan"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/federation/rollout"
)

// lookKept is how long a destination check is cached, from its start. A move that is retried later starts a new
// check.
const lookKept = 3 * federation.LookTimeout

// lookRegistry holds the destination checks that this cluster has requested, by the key passed to Engine.Look.
type lookRegistry struct {
	mu  sync.Mutex
	all map[string]*ownLook
}

type ownLook struct {
	federation.Look
	began time.Duration
	done  bool
}

// underWay returns the destination checks that are still running. It marks answered or timed-out checks as done, and
// deletes those older than lookKept.
func (l *lookRegistry) underWay(v *reconcile.View, now time.Duration) (out []federation.Look) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, key := range slices.Sorted(maps.Keys(l.all)) {
		look := l.all[key]
		look.done = look.done || now-look.began >= federation.LookTimeout || v.Answered(look.Look)
		if now-look.began >= lookKept {
			delete(l.all, key)
		} else if !look.done {
			out = append(out, look.Look)
		}
	}
	return out
}

// Look asks clusters to check their pods before a move, and reports whether they have finished or federation.LookTimeout has passed. The
// results are then in View and Plan. It does not block: poll it with the same key. It calls what() only to build a new request, and assigns
// the ID itself.
func (e *Engine) Look(key string, what func() federation.Look) (done bool) {
	l := &e.looks
	l.underWay(e.View(), e.now())
	l.mu.Lock()
	look := l.all[key]
	done = look != nil && look.done
	l.mu.Unlock()
	if look != nil {
		return done
	}
	look = &ownLook{Look: what()}
	look.ID, look.began = rand.Text(), e.now()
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
	looking := !e.Look(fmt.Sprint("wave ", p.ID, p.Revision, len(callers)), func() federation.Look { before, _ := predict(); return before.Look() })
	if !looking {
		var err error
		if after, err = predict(); err != nil {
			return rollout.Outlook{Warning: "its destinations are unknown: " + err.Error()}
		}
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
