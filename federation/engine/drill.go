package engine

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/drill"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/routing"
)

// drills is what this operator does in them. The zero value is one that has just begun.
type drills struct {
	pulse drill.Pulse
	// orders are those that the gateways have, until when they hold.
	orders map[string]order
	// severed are the runs that have taken a part of the control plane from us.
	severed map[string]severed
	// faults are how those cuts have fared, kept until their runs end: an operator that has lost the
	// policy store can tell only afterwards.
	faults map[string]federation.FaultStatus
}

// severed is a run, and when at the latest its cut is over, whatever its coordinator says.
type severed struct {
	federation.DrillRun
	until time.Duration
	whole bool // it could not be cut
}

type order struct {
	federation.Order
	until time.Duration
}

// SetDrill asks the federation for a drill of this cluster. It is idempotent.
func (e *Engine) SetDrill(ctx context.Context, d federation.Drill) error {
	store, err := e.writer()
	if err != nil {
		return err
	}
	return store.PutDrill(ctx, d)
}

// RemoveDrill withdraws a drill of this cluster; a run that is under way ends.
func (e *Engine) RemoveDrill(ctx context.Context, name string) error {
	store, err := e.writer()
	if err != nil {
		return err
	}
	return store.DeleteDrill(ctx, name)
}

// rehearse passes on what the runs under way ask of our gateways, each time that their
// coordinator has shown that it lives, and at once when one has ended. The caller holds mu.
func (e *Engine) rehearse(now time.Duration) {
	if e.epoch == 0 || e.settings == nil || !e.synced {
		e.drills = drills{}
		return
	}
	alive, next := e.drills.pulse.Feel(e.state.DrillRuns)
	e.drills.pulse = next
	// A coordinator with another list of authors may have begun what nobody may ask of us.
	alive = slices.DeleteFunc(alive, func(r federation.DrillRun) bool { return !e.settings.mayAuthor(r.Owner) })
	e.sever(alive, now)
	e.checkCuts()
	changed := e.remeasure(now)
	for name, o := range e.drills.orders {
		if r := e.state.DrillRuns[name]; !r.Phase.Active() || r.Run != o.Run || now >= o.until {
			delete(e.drills.orders, name)
			changed = true
		}
	}
	for _, r := range alive {
		if o, concerned := drill.Orders(e.settings.Cluster, r, e.state.Members); concerned {
			o.Inject = o.Inject && !e.drills.severed[r.Name].whole
			if e.drills.orders == nil {
				e.drills.orders = map[string]order{}
			}
			e.drills.orders[r.Name] = order{o, now + o.TTL}
			changed = true
		}
	}
	if !changed || e.deps.Order == nil {
		return
	}
	var out []federation.Order
	for _, name := range slices.Sorted(maps.Keys(e.drills.orders)) {
		o := e.drills.orders[name]
		o.TTL = o.until - now
		out = append(out, o.Order)
	}
	e.deps.Order(out)
}

// sever cuts us off from parts of our control plane, and mends what is over. The policy
// store's cut is told its whole duration, as no sign of life can come through. The caller
// holds mu.
func (e *Engine) sever(alive []federation.DrillRun, now time.Duration) {
	if e.deps.Sever == nil {
		return
	}
	for name, r := range e.drills.severed {
		if last := e.state.DrillRuns[name]; last.Run != r.Run || !drill.Severs(e.settings.Cluster, last, e.state.Members) {
			e.deps.Sever(r.DrillSpec.Target.ControlPlane, r.DrillSpec.Fault, 0)
			delete(e.drills.severed, name)
		}
	}
	for _, r := range alive {
		if !drill.Severs(e.settings.Cluster, r, e.state.Members) {
			continue
		}
		cut, standing := e.drills.severed[r.Name]
		if !standing {
			cut = severed{DrillRun: r, until: now + min(r.DrillSpec.Duration, federation.MaxDrill)}
			if e.drills.severed == nil {
				e.drills.severed = map[string]severed{}
			}
		}
		if cut.whole {
			continue
		}
		part, lasts := r.DrillSpec.Target.ControlPlane, cut.until-now
		if part != federation.PartPolicyStore {
			lasts = min(lasts, drill.Holds)
		} else if standing {
			continue
		}
		if lasts > 0 { // else it has ended by itself
			cut.whole = !e.deps.Sever(part, r.DrillSpec.Fault, lasts)
			e.drills.severed[r.Name] = cut
		}
	}
}

// remeasure renews orders that break nothing for as long as a drill keeps the policy store from us:
// no sign of life comes through, and what our clients notice is what it is about. The caller holds
// mu.
func (e *Engine) remeasure(now time.Duration) (renewed bool) {
	for name, cut := range e.drills.severed {
		o, ordered := e.drills.orders[name]
		if !ordered || o.Fault != (federation.Fault{}) || now >= cut.until || o.until-now > drill.Holds/2 {
			continue
		}
		o.until = now + drill.Holds
		e.drills.orders[name] = o
		renewed = true
	}
	return renewed
}

// drillReadings are what our gateways measure in the runs under way; the caller holds mu.
func (e *Engine) drillReadings() []federation.DrillReading {
	var all []federation.DrillReading
	for _, g := range e.gateways {
		for _, r := range g.report.Drills {
			if run := e.state.DrillRuns[r.Drill]; g.connected && run.Run == r.Run && run.Phase.Active() {
				all = append(all, r)
			}
		}
	}
	return drill.Merge(all)
}

// drillCoordinator is a store client's part in the election, which ends with it.
func (e *Engine) drillCoordinator(ctx context.Context, store *policystore.Store) {
	var state drill.State
	err := store.Lead(ctx, policystore.DrillElection, func(ctx context.Context, l policystore.Leadership) {
		e.deps.Log.Info("this cluster coordinates the federation's drills")
		state = e.coordinateDrills(ctx, l, state)
	})
	if err != nil {
		e.deps.Log.Error("drills cannot be coordinated from here", "error", err)
	}
}

// coordinateDrills decides and writes until ctx ends: at each change while nothing is
// under way, and else once in drill.Every, for each write is a sign of life that all
// clusters read. state is what it returned when this cluster was elected last, or the zero value.
func (e *Engine) coordinateDrills(ctx context.Context, l policystore.Leadership, state drill.State) drill.State {
	changed, stop := e.Subscribe()
	defer stop()
	for {
		in, now := e.drillInputs()
		var d drill.Decision
		d, state = drill.Step(in, now, state)
		if d.Resign {
			e.deps.Log.Info("another cluster is to coordinate the next drill, which would take this one its office")
			return state
		}
		active := false
		for _, r := range d.Put {
			active = active || r.Phase.Active()
			e.putDrillRun(ctx, l, r, in.Runs[r.Name])
		}
		for _, name := range d.Delete {
			if err := l.DeleteDrillRun(ctx, name); err != nil && !errors.Is(err, policystore.ErrStale) { // somebody may ask for it still
				e.deps.Log.Warn("the run of a drill could not be removed, trying again", "drill", name, "error", err)
			}
		}
		timer, news := time.NewTimer(drill.Every), changed
		if active {
			news = nil
		}
		select {
		case <-ctx.Done():
			timer.Stop()
			return drill.State{}
		case <-news:
		case <-timer.C:
		}
		timer.Stop()
	}
}

func (e *Engine) putDrillRun(ctx context.Context, l policystore.Leadership, r, was federation.DrillRun) {
	err := l.PutDrillRun(ctx, r, was.Revision)
	switch {
	case errors.Is(err, policystore.ErrStale): // our own last word has not come back yet
	case err != nil:
		e.deps.Log.Warn("the run of a drill could not be written, trying again", "drill", r.Name, "error", err)
	case r.Phase != was.Phase || r.Run != was.Run:
		e.deps.Log.Info("drill", "drill", r.Name, "run", r.Run, "phase", r.Phase, "reason", r.Reason, "message", r.Message)
	}
}

// drillInputs are what a coordinator decides from, at one moment.
func (e *Engine) drillInputs() (drill.Inputs, time.Duration) {
	e.mu.Lock()
	defer e.mu.Unlock()
	now := e.now()
	in := drill.Inputs{
		Drills: e.settings.authored(e.state.Drills), Standing: e.state.Drills, Runs: e.state.DrillRuns, Members: e.state.Members, Presence: e.state.Presence,
		Verdicts: make(map[federation.ClusterName]federation.Verdict, len(e.verdicts)), Wall: time.Now(),
	}
	if in.Pending() {
		in.World = routing.Fleet{Inputs: e.decided.in, State: e.router.State(), Now: e.decided.at, Legs: e.View().Legs}
		in.World.Inputs.Health, in.World.Inputs.Read = e.book.copied(), nil // rounds go on writing into the book
	}
	for name, h := range e.verdicts {
		in.Verdicts[name] = h.Verdict(now)
	}
	if e.settings != nil {
		in.Self = e.settings.Cluster
	}
	return in, now
}
