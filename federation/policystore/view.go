package policystore

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// view holds the State that was published last. Run's goroutine writes it, any goroutine reads it.
type view struct {
	onChange     func(State) // may be nil
	metrics      *metrics
	wakePresence signal
	rulesChanged signal // policies, rollouts, drains or restrictions have changed
	advanced     signal // a State was published; for awaitRevision
	// removalsChanged wakes the removalKeeper.
	removalsChanged signal
	// spareAccess wakes the accessSweeper.
	spareAccess signal

	current atomic.Pointer[published]
}

// published is a State and where it came from. It is immutable.
type published struct {
	state State
	// synced: the state was read from the store by this process.
	synced bool
	// keptProof is when an earlier process last saw a kept state proved current, in wall time.
	keptProof time.Time
}

var nothingPublished published

func (v *view) load() *published { return cmp.Or(v.current.Load(), &nothingPublished) }

func (v *view) state() State { return v.load().state }

// publish replaces the State with one that was read from the store. presenceEvents says that
// presence keys have changed since the last one, even if both States show the same.
func (v *view) publish(st State, presenceEvents bool) {
	was := v.state()
	v.current.Store(&published{state: st, synced: true})
	if presenceEvents || !federation.SameMap(was.Members, st.Members) || !federation.SameMap(was.Presence, st.Presence) {
		v.wakePresence.notify() // our name may have become ours, or our presence may be gone
	}
	if !slices.Equal(was.Policies, st.Policies) || !slices.Equal(was.Drains, st.Drains) || !federation.SameMap(was.Rollouts, st.Rollouts) ||
		!slices.EqualFunc(was.ExportRules, st.ExportRules, federation.ExportRules.Equal) {
		v.rulesChanged.notify()
	}
	if !maps.Equal(was.Removed, st.Removed) || was.Kept {
		v.removalsChanged.notify()
	}
	if len(was.Removed) != len(st.Removed) || st.Charter.Follows(was.Charter) || !slices.Equal(was.Inherited, st.Inherited) {
		v.rulesChanged.notify()
	}
	if !federation.SameMap(was.SharedAccess, st.SharedAccess) {
		v.rulesChanged.notify()
	}
	if len(st.SpareAccessKeys) > 0 {
		v.spareAccess.notify()
	}
	v.advanced.notify()
	v.metrics.revision.Set(float64(st.Revision))
	v.announce(st)
}

// awaitRevision waits until the State is of this revision or a later one, or until ctx ends. One goroutine
// may wait at a time.
func (v *view) awaitRevision(ctx context.Context, revision int64) {
	for ctx.Err() == nil && int64(v.state().Revision) < revision { //nolint:gosec // etcd's revisions are int64
		select {
		case <-ctx.Done():
		case <-v.advanced:
		}
	}
}

// publishKept sets the first State to one that an earlier process has saved.
func (v *view) publishKept(st State, proven time.Time) {
	v.current.Store(&published{state: st, keptProof: proven})
	v.announce(st)
}

func (v *view) announce(st State) {
	if v.onChange != nil {
		v.onChange(st)
	}
}
