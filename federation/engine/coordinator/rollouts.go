package coordinator

import (
	"context"
	"log/slog"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/rollout"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

// rolloutEvery is the longest time between two steps: gates are measured continuously.
const rolloutEvery = time.Second

// coordinateRollouts decides and writes until ctx ends.
func coordinateRollouts(ctx context.Context, l policystore.Leadership, source Source, log *slog.Logger) {
	changed, stop := source.Subscribe()
	defer stop()
	var state rollout.State
	for {
		in, now := source.RolloutInputs()
		var d rollout.Decision
		d, state = rollout.Step(in, now, state)
		for _, r := range d.Put {
			if _, err := l.PutRollout(ctx, r, in.Rollouts[r.Policy].Revision, revisionOf(in.Policies, r.Policy)); err != nil {
				log.Warn("a rollout could not be written, trying again", "policy", r.Policy, "error", err)
				continue
			}
			log.Info("rollout", "policy", r.Policy, "generation", r.To, "from", r.From, "phase", r.Phase, "wave", r.Wave+1, "reason", r.Reason, "message", r.Message)
		}
		for _, id := range d.Delete {
			if err := l.DeleteRollout(ctx, id, revisionOf(in.Policies, id)); err != nil {
				log.Warn("a rollout could not be removed, trying again", "policy", id, "error", err)
			}
		}
		wait := rolloutEvery
		if d.Again > 0 {
			wait = min(wait, d.Again)
		}
		if !pause(ctx, changed, wait) {
			return
		}
	}
}

// revisionOf is a policy's revision in the store; 0 if there is no such policy.
func revisionOf(policies []*federation.Policy, id federation.PolicyID) uint64 {
	for _, p := range policies {
		if p.ID == id {
			return p.Revision
		}
	}
	return 0
}
