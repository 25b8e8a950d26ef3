package policystore

import (
	"context"
	"errors"
	"log/slog"
)

// removalKeeper writes the accepted removals that the store has lost: by a restore, or because their author
// has left. Clusters that join later need them. It has a goroutine of its own.
type removalKeeper struct {
	log          *slog.Logger
	conn         *connection
	view         *view
	registration *registration
	writer       *writer
}

func (k *removalKeeper) run(ctx context.Context) {
	for ctx.Err() == nil {
		if k.writeOne(ctx) {
			k.conn.pause(ctx)
			continue
		}
		select {
		case <-ctx.Done():
		case <-k.view.removalsChanged:
		}
	}
}

// writeOne tries to write one removal that is due, and reports whether it is worth looking again.
func (k *removalKeeper) writeOne(ctx context.Context) (again bool) {
	state := k.view.state()
	for _, r := range state.Removed {
		if !r.due {
			continue
		}
		if !k.registration.confirmed() {
			return true
		}
		// Every author finds the same one lost. The revision lets the first of them write it.
		switch err := k.writer.putRemoval(ctx, r.Removal, state.ContentRevision); {
		case err == nil:
			k.log.Info("wrote a cluster's removal to the policy store again", "cluster", r.Cluster)
		case errors.Is(err, ErrForbidden):
			return false // an author by the settings, but not by its role
		}
		return true
	}
	return false
}
