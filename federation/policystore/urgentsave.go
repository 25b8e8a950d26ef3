package policystore

import (
	"slices"
	"time"

	"golang.org/x/time/rate"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/federation/policystore/pace"
)

const (
	// urgentSaveTimeout bounds how long a restriction waits for its save. A slow API server must not keep it out of force.
	urgentSaveTimeout = 2 * time.Second
	// urgentSaveBurst is how many restrictions in a row get a save of their own. After that there is one save for each
	// keepPause, which the restrictions of that pause share. Each save rewrites the whole copy.
	urgentSaveBurst = 16
)

// urgentSaves lets the watcher have a State saved before it publishes it.
type urgentSaves struct {
	budget *rate.Limiter
	// requests go from the watcher to the persister. It has no buffer, and nobody closes it.
	requests chan saveRequest
}

type saveRequest struct {
	state *State
	// done is closed by the persister when the save has ended.
	done chan struct{}
}

func newUrgentSaves() *urgentSaves {
	return &urgentSaves{budget: rate.NewLimiter(rate.Every(keepPause), urgentSaveBurst), requests: make(chan saveRequest)}
}

// reserve takes a save from the budget, and returns how long it has to wait.
func (u *urgentSaves) reserve() time.Duration { return u.budget.Reserve().Delay() }

// await returns when the mirror, whose State is st, has been saved, or after urgentSaveTimeout.
func (u *urgentSaves) await(st *State) {
	request, timeout := saveRequest{st, make(chan struct{})}, time.After(urgentSaveTimeout)
	select {
	case u.requests <- request:
	case <-timeout:
		return
	}
	select {
	case <-request.done:
	case <-timeout:
	}
}

// restricts says whether a State may forbid a call in the cluster self that the one before it allowed, fences aside.
func restricts(was, is *State, self federation.ClusterName) bool {
	return !slices.EqualFunc(was.ExportRules, is.ExportRules, federation.ExportRules.Equal) ||
		policiesRestrict(was.Policies, is.Policies) || exportsRestrict(was, is) || accessRestricts(was, is, self)
}

func policiesRestrict(was, is []*federation.Policy) bool {
	first, last := federation.Common(was, is)
	was = was[first : len(was)-last]
	return slices.ContainsFunc(is[first:len(is)-last], func(p *federation.Policy) bool {
		if !p.Residency.Asks() {
			return false
		}
		at := slices.IndexFunc(was, func(o *federation.Policy) bool { return o.ID == p.ID })
		return at < 0 || pace.UrgentPolicy(was[at], p)
	})
}

func exportsRestrict(was, is *State) bool {
	if federation.SameMap(was.Exports, is.Exports) {
		return false
	}
	for service, exports := range is.Exports {
		before := was.Exports[service]
		if sameList(before, exports) {
			continue
		}
		for i := range exports {
			var old federation.Export
			if at := slices.IndexFunc(before, func(e federation.Export) bool { return e.Cluster == exports[i].Cluster }); at >= 0 {
				old = before[at]
			}
			if old.Fence = exports[i].Fence; pace.UrgentExport(&old, &exports[i], is.Policies) || pace.UrgentExport(&old, &exports[i], is.Inherited) {
				return true
			}
		}
	}
	return false
}

// accessRestricts looks at the services that self exports: no others' access rules reach its gateways.
func accessRestricts(was, is *State, self federation.ClusterName) bool {
	if federation.SameMap(was.SharedAccess, is.SharedAccess) {
		return false
	}
	for service, all := range is.SharedAccess {
		before := was.SharedAccess[service]
		if sameList(before, all) || !slices.ContainsFunc(is.Exports[service], func(e federation.Export) bool { return e.Cluster == self }) {
			continue
		}
		for i := range all {
			now := &all[i]
			known := func(o access.Shared) bool {
				return o.Cluster == now.Cluster && o.TooLarge == now.TooLarge && access.SamePolicies(o.Policies, now.Policies)
			}
			if now.Owns() && !slices.ContainsFunc(before, known) {
				return true
			}
		}
	}
	return false
}

// sameList says whether two lists are one. The replica replaces a list that changes.
func sameList[T any](a, b []T) bool { return len(a) == len(b) && (len(a) == 0 || &a[0] == &b[0]) }
