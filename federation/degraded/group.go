package degraded

import (
	"iter"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// Group is the targets that can serve the same calls.
type Group struct {
	// MaxDegraded bounds how many targets may be left at once; 0 is no bound.
	MaxDegraded int

	cfg      Config
	policy   federation.DegradedPolicy
	measures measures
	targets  []*Target
	// doubted are the targets that are not Trusted.
	doubted []*Target
	// ended counts the outcomes in all logs, and called is when the latest call began.
	ended  uint64
	called time.Duration
	// served counts answers in a row. answers says that there were once many, so clients expect one.
	served  int
	answers bool
}

// NewGroup has no target, and the zero policy.
func NewGroup(cfg Config) *Group {
	return &Group{cfg: cfg, measures: measuresFor(federation.Objectives{})}
}

// SetPolicy applies to all that follows. Turning it off ends comparisons, and the moves that came of them.
func (g *Group) SetPolicy(p federation.DegradedPolicy) {
	if p == g.policy {
		return
	}
	g.policy, g.measures = p, measuresFor(p.Objectives)
	for _, t := range g.targets {
		if t.rest = (rest{}); t.state == Suspected || p.Off && !t.move.refused {
			t.enter(t.since, Trusted)
		}
	}
}

// Add makes a target, which may be as late as its first call. Its name appears in the evidence against others.
func (g *Group) Add(name string) *Target {
	t := &Target{group: g, name: name}
	g.targets = append(g.targets, t)
	return t
}

// Remove takes a target out of all comparisons. Its calls may still be ended.
func (g *Group) Remove(t *Target) {
	is := func(o *Target) bool { return o == t }
	g.targets, g.doubted = slices.DeleteFunc(g.targets, is), slices.DeleteFunc(g.doubted, is)
}

// others are the targets that t is compared with.
func (t *Target) others() iter.Seq[*Target] {
	return func(yield func(*Target) bool) {
		for _, o := range t.group.targets {
			if o != t && !o.degraded() && !slices.Contains(t.noBetter, o) && !yield(o) {
				return
			}
		}
	}
}

// isLast says that there are other targets, and all of them are degraded.
func (t *Target) isLast() bool {
	for range t.others() {
		return false
	}
	return len(t.group.targets) > 1
}

// mayDegrade says whether MaxDegraded allows one more.
func (g *Group) mayDegrade() bool {
	n := 0
	for _, t := range g.doubted {
		if t.degraded() {
			n++
		}
	}
	return g.MaxDegraded == 0 || n < g.MaxDegraded
}
