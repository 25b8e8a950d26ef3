package policystore

import (
	"reflect"
	"slices"
	"time"

	"golang.org/x/time/rate"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore/pace"
)

// plainEdits keeps a policy that is edited without a pause from having the whole saved copy rewritten for each edit.
type plainEdits struct {
	budget *rate.Limiter
	// kept is the state that the copy holds; nil if that is not known.
	kept *State
	// content is the newest ContentRevision, which was first seen at changed.
	content uint64
	changed time.Time
}

func newPlainEdits() *plainEdits {
	return &plainEdits{budget: rate.NewLimiter(rate.Every(plainEvery), plainBurst)}
}

// saved notes a save of the given content revision, which began when st was current.
func (e *plainEdits) saved(st *State, content uint64) {
	if e.kept = nil; st.ContentRevision == content {
		e.kept = st
	}
}

// wait reports whether saving st may be put off.
func (e *plainEdits) wait(st *State, now time.Time) bool {
	if st.ContentRevision != e.content {
		e.content, e.changed = st.ContentRevision, now
	}
	return e.kept != nil && onlyPlainEdits(e.kept, st) && now.Sub(e.changed) < keepEvery && !e.budget.AllowN(now, 1)
}

// onlyPlainEdits reports whether two states differ in versions of policies, none of them urgent, and in nothing else that routes.
func onlyPlainEdits(was, is *State) bool {
	plain := func(a, b *federation.Policy) bool { return a == b || a.ID == b.ID && !pace.UrgentPolicy(a, b) }
	return !slices.Equal(was.Policies, is.Policies) && slices.EqualFunc(was.Policies, is.Policies, plain) &&
		federation.SameMap(was.Members, is.Members) && federation.SameMap(was.Exports, is.Exports) && federation.SameMap(was.Rollouts, is.Rollouts) &&
		federation.SameMap(was.SharedAccess, is.SharedAccess) && slices.Equal(was.Drains, is.Drains) && slices.Equal(was.Inherited, is.Inherited) &&
		reflect.DeepEqual(was.ExportRules, is.ExportRules) && reflect.DeepEqual(was.InheritedRules, is.InheritedRules)
}
