package reconcile

import (
	"fmt"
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
	holding := 0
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
		case holding == federation.MaxDrains:
			h.Why = fmt.Sprintf("%d other drains hold, and no more may", federation.MaxDrains)
		default:
			h.Holds = true
			holding++
		}
		out = append(out, h)
	}
	for id := range c {
		if !stored[id] {
			delete(c, id)
		}
	}
	return out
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
