package reconcile

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// HeldDrain is a drain as the store has it, and whether it holds in this cluster.
type HeldDrain struct {
	federation.Drain
	Holds bool
	// Why says why it does not hold; empty if it does.
	Why string
	// Ends is when this cluster stops following it; zero is never.
	Ends time.Time
	// Since is when this cluster first read it as it is; zero is unknown.
	Since time.Time `json:",omitzero"`
}

// drainClock records when this cluster first saw each drain. A timed drain ends that long after, even
// if its author is down. A new revision counts as a new drain.
type drainClock map[federation.PolicyID]drainSeen

type drainSeen struct {
	revision uint64
	since    time.Duration
}

// recall takes over the times at which an earlier process saw drains, so that a restart does not
// extend them.
func (c drainClock) recall(drains []federation.Drain, seen map[federation.PolicyID]time.Time, wall time.Time, now time.Duration) {
	for _, d := range drains {
		if at, known := seen[d.ID]; known && c[d.ID].revision != d.Revision {
			c[d.ID] = drainSeen{d.Revision, now - max(0, wall.Sub(at))}
		}
	}
}

// hold says which drains hold now. s is nil outside a federation.
func (c drainClock) hold(drains []federation.Drain, s *Spec, now time.Duration) []HeldDrain {
	stored := make(map[federation.PolicyID]bool, len(drains))
	var out []HeldDrain
	for _, d := range drains {
		stored[d.ID] = true
		if c[d.ID].revision != d.Revision {
			c[d.ID] = drainSeen{d.Revision, now}
		}
		h := HeldDrain{Drain: d}
		switch {
		case !s.MayAuthor(d.ID.Origin):
			h.Why = fmt.Sprintf("cluster %s is not among the authors that spec.authority of this cluster's MeshFederation names", d.ID.Origin)
		case d.For > 0 && now-c[d.ID].since >= d.For:
			h.Why = fmt.Sprintf("its %s are over", d.For)
		default:
			h.Holds = true
		}
		out = append(out, h)
	}
	for id := range c {
		if !stored[id] {
			delete(c, id)
		}
	}
	keepOldest(out)
	return out
}

// keepOldest takes the newest drains out of force if more than federation.MaxDrains hold. Authors refuse a drain beyond that
// limit, but two of them may write at the same time.
func keepOldest(drains []HeldDrain) {
	if len(drains) <= federation.MaxDrains {
		return
	}
	var holding []*HeldDrain
	for i := range drains {
		if drains[i].Holds {
			holding = append(holding, &drains[i])
		}
	}
	slices.SortStableFunc(holding, func(a, b *HeldDrain) int { return cmp.Compare(a.Revision, b.Revision) })
	for _, d := range holding[min(len(holding), federation.MaxDrains):] {
		d.Holds, d.Why = false, fmt.Sprintf("%d older drains are in force, which is the limit", federation.MaxDrains)
	}
}

func inForceDrains(held []HeldDrain) []federation.Drain {
	var out []federation.Drain
	for _, d := range held {
		if d.Holds {
			out = append(out, d.Drain)
		}
	}
	return out
}
