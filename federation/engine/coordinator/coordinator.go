// Package coordinator runs the federation's rollouts and drills. Every cluster's leader stands in two
// elections in the policy store; the winner of each repeatedly asks a pure solver (federation/decide/rollout,
// federation/decide/drill) for the next step, and writes it to the store.
//
// It owns the elections and the loops. It leaves the decisions to the solvers, and gathering what they
// decide from to its Source.
//
// Invariants:
//  1. Every write is fenced by the election, and conditional on the revision that was read.
//  2. A write that fails is not repeated as it was: the step is decided again.
package coordinator

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/federation/decide/drill"
	"github.com/causeway-mesh/causeway/federation/decide/rollout"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

// Source gives the solvers' inputs, each with the moment on its monotonic clock at which they held.
type Source interface {
	RolloutInputs() (rollout.Inputs, time.Duration)
	DrillInputs() (drill.Inputs, time.Duration)
	// Subscribe returns a channel that is signalled when the inputs have changed, and a function that
	// ends the subscription.
	Subscribe() (<-chan struct{}, func())
}

// Run stands in both elections through store, and coordinates what it wins, until ctx ends.
func Run(ctx context.Context, store *policystore.Store, source Source, log *slog.Logger) {
	var wg sync.WaitGroup
	wg.Go(func() {
		err := store.Lead(ctx, policystore.RolloutElection, func(ctx context.Context, l policystore.Leadership) {
			log.Info("this cluster coordinates the federation's rollouts")
			coordinateRollouts(ctx, l, source, log)
		})
		if err != nil {
			log.Error("rollouts cannot be coordinated from here", "error", err)
		}
	})
	wg.Go(func() {
		d := drills{source: source, log: log}
		err := store.Lead(ctx, policystore.DrillElection, func(ctx context.Context, l policystore.Leadership) {
			log.Info("this cluster coordinates the federation's drills")
			d.coordinate(ctx, l)
		})
		if err != nil {
			log.Error("drills cannot be coordinated from here", "error", err)
		}
	})
	wg.Wait()
}

// pause waits for a change, for limit at most. It returns false if ctx has ended.
func pause(ctx context.Context, changed <-chan struct{}, limit time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-changed:
	case <-time.After(limit):
	}
	return true
}
