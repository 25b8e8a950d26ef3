// Package pace limits how often one object is written, and says which changes must not wait for that.
//
// It leaves to its callers the retry of a write that had to wait. Any goroutine may call it.
//
// Invariants:
//  1. A change that narrows where calls may go, moves a fence, or is a person's order to a rollout is urgent.
//  2. One object's writes never delay another's.
package pace

import (
	"maps"
	"slices"
	"sync"
	"time"

	"golang.org/x/time/rate"

	"github.com/causeway-mesh/causeway/federation"
)

// Limiter allows each key Burst writes at once, and then one per Interval. With an Interval of 0 it allows all.
type Limiter struct {
	Interval time.Duration
	Burst    int

	mu      sync.Mutex
	buckets map[string]*rate.Limiter
	swept   time.Time
}

// Allows reports whether a key may be written now.
func (l *Limiter) Allows(key string, now time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	bucket := l.buckets[key]
	return bucket == nil || bucket.TokensAt(now) >= 1
}

// Count records a write. One beyond the limit, as an urgent one may be, leaves no debt.
func (l *Limiter) Count(key string, now time.Time) {
	if l.Interval <= 0 {
		return
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	if now.Sub(l.swept) > time.Minute {
		l.swept = now
		maps.DeleteFunc(l.buckets, func(_ string, b *rate.Limiter) bool { return b.TokensAt(now) >= float64(l.Burst) })
	}
	if l.buckets == nil {
		l.buckets = map[string]*rate.Limiter{}
	}
	if l.buckets[key] == nil {
		l.buckets[key] = rate.NewLimiter(rate.Every(l.Interval), l.Burst)
	}
	l.buckets[key].AllowN(now, 1)
}

// UrgentPolicy reports whether the change from one version of a policy to the next must not wait. was is zero for a new policy.
func UrgentPolicy(was, is *federation.Policy) bool {
	restricts := is.Active.IsSet() || is.Residency.Tighter(federation.Residency{})
	retargeted := was.Scope != is.Scope || !slices.Equal(was.Targets, is.Targets) || !maps.Equal(was.Labels, is.Labels)
	return is.Residency.Tighter(was.Residency) || restricts && retargeted ||
		was.Active != is.Active || was.ActiveInstance != is.ActiveInstance ||
		was.Undo != is.Undo || was.Hold != is.Hold || was.Release != is.Release
}

// UrgentExport is UrgentPolicy for an export. A label counts if a residency rule among the policies may select by it.
func UrgentExport(was, is *federation.Export, policies []*federation.Policy) bool {
	if is.Residency.Tighter(was.Residency) || was.Fence != is.Fence || is.Audience.IsIsolated() && !was.Audience.IsIsolated() {
		return true
	}
	// An export that has too many labels tells only the first, and is taken to have any that would follow.
	cut := max(len(was.Labels), len(is.Labels)) >= federation.MaxExportLabels && !slices.Equal(slices.Sorted(maps.Keys(was.Labels)), slices.Sorted(maps.Keys(is.Labels)))
	affected := func(v federation.PolicyVersion) bool {
		for key := range v.Labels {
			before, had := was.Labels[key]
			if after, has := is.Labels[key]; cut || had != has || before != after {
				return v.Residency.Tighter(federation.Residency{})
			}
		}
		return false
	}
	if was.Properties != nil && (is.IsStandby() && !was.IsStandby() || federation.HasData([]federation.Export{*is}) && !federation.HasData([]federation.Export{*was})) {
		return true // two copies of the data serve until this is published
	}
	return slices.ContainsFunc(policies, func(p *federation.Policy) bool {
		return p.ID.Namespace == is.Service.Namespace && (affected(p.PolicyVersion) || slices.ContainsFunc(p.History, affected))
	})
}
