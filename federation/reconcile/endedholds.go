package reconcile

import (
	"maps"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// endedKept is how long all members must have been present before ended holds are forgotten.
const endedKept = 10 * time.Minute

// endedHolds remembers the holds that ended because their policy was deleted or lost its manual failback. No release number
// records that, so a member that was away meanwhile would otherwise bring them back once the policy is restored.
type endedHolds struct {
	// all have the time of their end as Since. told is all in groups, and is replaced, never changed.
	all  map[exporterOf]federation.Hold
	told []federation.HoldGroup
	// needed is when a hold last ended, or a member was last seen to be away.
	needed time.Duration
}

// lostManualFailback says that no version of a policy in the store has manual failback or may still be in force with it.
func lostManualFailback(r *round, policy string) bool {
	return r.Connections.Store.Connected && r.Connections.StoreSynced && !slices.ContainsFunc(r.stored.Policies, func(p *federation.Policy) bool {
		return anyOrigin(p.ID) == policy && (p.HoldAfter > 0 || underWay(r.stored.Rollouts[p.ID]))
	})
}

func eachHold(groups []federation.HoldGroup, visit func(exporterOf, federation.Hold)) {
	for _, g := range groups {
		for _, name := range g.Services {
			if service, err := federation.ParseServiceName(name); err == nil {
				visit(exporterOf{service, g.Cluster}, g.Hold)
			}
		}
	}
}

func (e *endedHolds) recall(groups []federation.HoldGroup) {
	e.all, e.needed = map[exporterOf]federation.Hold{}, 0
	eachHold(slices.Concat(groups, e.told), func(at exporterOf, h federation.Hold) { e.all[at] = h })
	e.told = groupHolds(e.all, nil)
}

// ofAllMembers returns the latest end that this member or another knows of, for each exporter.
func (e *endedHolds) ofAllMembers(r *round) map[exporterOf]time.Time {
	out := map[exporterOf]time.Time{}
	latest := func(at exporterOf, h federation.Hold) {
		if was, known := out[at]; !known || h.Since.After(was) {
			out[at] = h.Since.UTC()
		}
	}
	eachHold(e.told, latest)
	for name := range r.stored.Presence {
		if name != r.self {
			eachHold(r.stored.Presence[name].Moves.Ended, latest)
		}
	}
	return out
}

// update adds the holds that have just ended, and forgets all once every member has had time to learn of them.
func (e *endedHolds) update(r *round, ended map[exporterOf]federation.Hold) {
	switch {
	case len(ended) > 0:
		if e.all == nil {
			e.all = map[exporterOf]federation.Hold{}
		}
		maps.Copy(e.all, ended)
		e.told, e.needed = groupHolds(e.all, nil), r.now
	case e.needed == 0 || len(r.stored.Presence) < len(r.stored.Members) || !r.Connections.Store.Connected:
		e.needed = r.now
	case r.now-e.needed >= endedKept:
		e.all, e.told = nil, nil
	}
}
