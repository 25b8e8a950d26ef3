package engine

import (
	"context"
	"time"

	"github.com/causeway-mesh/causeway/federation/decide/drill"
	"github.com/causeway-mesh/causeway/federation/decide/rollout"
	"github.com/causeway-mesh/causeway/federation/engine/drillagent"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// round gathers the inputs, takes one step, and delivers its output.
func (e *Engine) round() {
	e.mu.Lock()
	defer e.mu.Unlock()
	r, stored := e.role.Load(), e.store.snapshot()
	in, now := e.inputs(r, stored)
	in.Drills, in.Looks = e.rehearse(r, stored, now), e.looks.underWay(e.View(), now)
	in.Connections = reconcile.Connections{
		StoreSynced: stored.synced || r.left, Store: stored.status(r, in.Store.Client), Gossip: e.member.status(r, stored),
		NameConflict: stored.nameConflict(r), Registration: stored.register.failure,
	}

	if e.deps.CallersUnknown != nil {
		in.Connections.CallersUnknown = e.deps.CallersUnknown()
	}

	e.member.advertise(r, in.Gateways, now)
	out := e.state.Step(in, now, reconcile.With(e.member.gossip(r)))

	if out.Table != nil {
		e.deps.Publish(*out.Table)
	}
	e.drills.Look(out.Looks, now)
	if out.Confirmed > 0 && e.deps.Confirm != nil {
		e.deps.Confirm(out.View.Table, e.start.Add(out.Confirmed))
	}
	if stored.client != nil && r.settings != nil {
		stored.client.SetPresence(out.Presence)
	}
	old := e.view.Swap(out.View)
	e.metrics.round(out.View, e.now()-now)
	e.metrics.moved(out.Failovers)
	e.metrics.recoveries.observe(out.View, out.Recovered)
	if out.AdviceChanged || !reconcile.SameMaterial(old, out.View) {
		e.subs.notify()
		if !reconcile.SameMembership(old, out.View) {
			e.memberSubs.notify()
		}
	}
}

// inputs returns the inputs, and the moment at which they held. The caller holds mu.
func (e *Engine) inputs(r *role, stored storeSnapshot) (reconcile.Inputs, time.Duration) {
	in := reconcile.Inputs{
		Spec: e.admissions.extend(r.spec), Epoch: r.epoch, LeaderSince: r.leaderSince, APIServerLost: r.apiServerLost,
		LeaseOverdue: r.leaseOverdue, LeaseLost: r.leaseLost && r.epoch != 0,
		Store: reconcile.Store{State: stored.state}, Local: e.local.snapshot(), Gateways: e.gateways.snapshot(e.now()),
		Drills: reconcile.Drills{Involved: e.drills.Involved()}, Wall: time.Now(),
	}
	if stored.client != nil {
		in.Store.Asked = e.now()
		in.Store.Client = stored.client.Status()
	}
	return in, e.now() // last, so that nothing in them is from the future
}

// rehearse does this operator's part in the drills under way. The caller holds mu.
func (e *Engine) rehearse(r *role, stored storeSnapshot, now time.Duration) reconcile.Drills {
	if r.leads() && stored.synced {
		e.drills.Update(drillagent.Inputs{Self: r.spec.Cluster, MayAuthor: e.admissions.extend(r.spec).MayAuthor, Members: stored.state.Members, Exports: stored.state.Exports, Runs: stored.state.DrillRuns}, now)
	} else {
		e.drills.Reset()
	}
	if stored.client == nil { // there is nobody to report to
		return reconcile.Drills{}
	}
	return reconcile.Drills{Involved: e.drills.Involved(), Struck: e.drills.Struck(), Faults: e.drills.Faults(), Obstacles: e.drills.Obstacles()}
}

// coordinatorSource is an engine as the coordinator sees it.
type coordinatorSource struct{ *Engine }

func (s coordinatorSource) RolloutInputs() (rollout.Inputs, time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	in, now := s.inputs(s.role.Load(), s.store.snapshot())
	out := s.state.RolloutInputs(in, now)
	out.Look = s.lookAtWave
	return out, now
}

func (s coordinatorSource) DrillInputs() (drill.Inputs, time.Duration) {
	s.mu.Lock()
	defer s.mu.Unlock()
	in, now := s.inputs(s.role.Load(), s.store.snapshot())
	return s.state.DrillInputs(in, now), now
}

// running is something with a Run that is on its way in its own goroutine.
type running struct {
	cancel context.CancelFunc
	done   chan struct{} // closed when Run has returned
}

func start(ctx context.Context, run func(context.Context)) running {
	ctx, cancel := context.WithCancel(ctx)
	r := running{cancel: cancel, done: make(chan struct{})}
	go func() {
		defer close(r.done)
		run(ctx)
	}()
	return r
}

func (r running) stop() {
	r.cancel()
	<-r.done
}

func (r running) ended() bool {
	select {
	case <-r.done:
		return true
	default:
		return false
	}
}

// parts starts and stops the store client and the gossip member, as the role asks. Only Run calls it.
// Stopping waits, so it happens outside mu.
func (e *Engine) parts(ctx context.Context) {
	for _, r := range e.outdated() {
		r.stop()
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	switch r := e.role.Load(); {
	case r.leads():
		e.store.connect(ctx, r)
		e.member.join(ctx, r)
	case r.settings != nil:
		e.member.follow(ctx, r)
	}
}

// outdated takes the parts off that have to stop.
func (e *Engine) outdated() []running {
	e.mu.Lock()
	defer e.mu.Unlock()
	r := e.role.Load()
	return append(e.store.outdated(r), e.member.outdated(r)...)
}

func (e *Engine) stopParts() {
	e.changeRole(func(r *role) { r.settings, r.spec = nil, nil })
	for _, r := range e.outdated() {
		r.stop()
	}
}
