package coordinator

import (
	"context"
	"errors"
	"log/slog"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/drill"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

// drills coordinates the drills whenever this cluster is elected.
type drills struct {
	source Source
	log    *slog.Logger
	// state outlasts a resignation, so that a cluster that is elected again knows that nobody else stood.
	state drill.State
}

// coordinate decides and writes until ctx ends or the solver resigns. While a run is under way it does
// so once in drill.Every, as each write is a heartbeat that all clusters read; otherwise at each change too.
func (c *drills) coordinate(ctx context.Context, l policystore.Leadership) {
	changed, stop := c.source.Subscribe()
	defer stop()
	for {
		in, now := c.source.DrillInputs()
		var d drill.Decision
		if d, c.state = drill.Step(in, now, c.state); d.Resign {
			c.log.Info("leaving the next drill to another coordinator: it would cut this cluster off")
			return
		}
		wake := changed
		for _, r := range d.Put {
			if r.Phase.Active() {
				wake = nil
			}
			c.put(ctx, l, r, in.Runs[r.Name])
		}
		for _, name := range d.Delete {
			if err := l.DeleteDrillRun(ctx, name); err != nil && !errors.Is(err, policystore.ErrStale) { // stale: it has been requested again
				c.log.Warn("the run of a drill could not be removed, trying again", "drill", name, "error", err)
			}
		}
		if !pause(ctx, wake, drill.Every) {
			c.state = drill.State{}
			return
		}
	}
}

func (c *drills) put(ctx context.Context, l policystore.Leadership, r, was federation.DrillRun) {
	err := l.PutDrillRun(ctx, r, was.Revision)
	switch {
	case errors.Is(err, policystore.ErrStale): // the watch has not yet delivered our last write
	case err != nil:
		c.log.Warn("the run of a drill could not be written, trying again", "drill", r.Name, "error", err)
	case r.Phase != was.Phase || r.Run != was.Run:
		c.log.Info("drill", "drill", r.Name, "run", r.Run, "phase", r.Phase, "reason", r.Reason, "message", r.Message)
	}
}
