package degraded

import (
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded/internal/sample"
)

// Group is the targets that can serve the same calls.
type Group struct {
	// MaxDegraded bounds how many targets may be left at once; 0 is no bound.
	MaxDegraded int
	// Replicas says that the targets are the pods of one cluster. They have one baseline, are left sooner, and Throttled
	// counts against them. It is set before the first Add.
	Replicas bool
	// Connections says that the calls are TCP connections, any of which may write.
	Connections bool

	cfg     Config
	policy  federation.DegradedPolicy
	rules   rules
	targets []*Target
	// degraded counts the targets that are.
	degraded int
	// panel are the targets of a large group that were called last. The one at oldest is replaced next.
	panel  []*Target
	oldest int
	// untrusted are the classes that are not Trusted.
	untrusted []*class
	// outages are those of the reads and the writes.
	outages [2]outage
	// baseline are the baselines of Replicas.
	baseline [2]sample.Baseline
	// writes is their share in the latest calls, and sampled how many calls that is a mean of.
	writes, sampled float64
	// written is true once any gateway of the pool has had a write.
	written bool
	// ended counts the outcomes in all logs, and called is when the latest call began.
	ended  uint64
	called time.Duration
	// active is called, or when the latest counts were pooled. expired is when suspicions were last looked over.
	active, expired time.Duration
	// served counts answers in a row. answers says that there were once many, so clients expect one.
	served  int
	answers bool
	// missed is true once a call has got no answer. shortRun says that the latest answer was one of a few in a row, or that all before it were.
	missed, shortRun bool
	// pooled is true once the counts of another gateway have been entered.
	pooled bool
	// greets is true if the server speaks first, so a client that has sent nothing is waiting.
	greets bool
}

// NewGroup has no target, and the zero policy.
func NewGroup(cfg Config) *Group {
	return &Group{cfg: cfg}
}

// SetPolicy applies to all that follows. It ends comparisons, and the moves that the policy does not allow.
func (g *Group) SetPolicy(p federation.DegradedPolicy) {
	if p == g.policy {
		return
	}
	g.policy, g.rules = p, newRules(p, g.cfg, g.Replicas)
	for _, t := range g.targets {
		for i := range t.classes {
			c := &t.classes[i]
			c.backoff, c.tolerance, c.detection.change = backoff{}, tolerance{}, change{}
			if c.state == Suspected || c.degraded() && !c.move.allowed(&c.evaluation) {
				c.apply(c.reviewed, decision{action: trust})
			}
		}
	}
}

// Add makes a target, which may be as late as its first call. Its name appears in the evidence against others.
func (g *Group) Add(name string) *Target {
	t := &Target{group: g, name: name}
	g.rules, t.refusals.of = newRules(g.policy, g.cfg, g.Replicas), t
	for i := range t.classes {
		t.classes[i] = class{evaluation: evaluation{series: series{group: g, target: t, write: i == 1, baseline: &g.baseline[i]}, hold: hold{of: t}}}
		if !g.Replicas {
			t.classes[i].baseline = new(sample.Baseline)
		}
	}
	g.targets = append(g.targets, t)
	return t
}

// Remove takes a target out of all comparisons. Its calls may still be ended.
func (g *Group) Remove(t *Target) {
	if !t.removed && t.degraded() {
		g.degraded--
	}
	t.removed = true
	g.panel = slices.DeleteFunc(g.panel, func(o *Target) bool { return o == t })
	g.targets = slices.DeleteFunc(g.targets, func(o *Target) bool { return o == t })
	g.untrusted = slices.DeleteFunc(g.untrusted, func(c *class) bool { return c.target == t })
}

func (g *Group) outage(write bool) *outage {
	if write {
		return &g.outages[1]
	}
	return &g.outages[0]
}

// together says that reads and writes go to the same cluster, so that a client reads what it has written.
func (g *Group) together() bool { return g.rules.cautious && g.written }

// expectsAnswers says whether clients wait for an answer. A pool opens too few connections to show that by a long run, so
// there a short one counts for as long as no other answer ends it.
func (g *Group) expectsAnswers() bool { return g.answers || g.Connections && g.shortRun }

func (g *Group) noteAnswer() {
	g.served++
	g.answers, g.shortRun = g.answers || g.served >= minSample, g.served >= few || !g.missed
}

// mayDegrade says whether MaxDegraded allows a target to be left.
func (g *Group) mayDegrade(t *Target) bool {
	n := g.degraded
	if !t.removed && t.degraded() {
		n--
	}
	return g.MaxDegraded == 0 || n < g.MaxDegraded
}

// expire ends the suspicions of targets that are not offered the group's calls, and of classes that have none. Nothing
// could clear them, and they would keep their targets out of other comparisons.
func (g *Group) expire(now time.Duration) {
	if now-g.expired < g.routineEvery() {
		return
	}
	g.expired = now
	for _, t := range g.targets {
		if g.Replicas && t.degraded() && now-g.active <= memory { // one pod of many is rarely drawn, and gets its trial then
			continue
		}
		unused := now-g.active > memory || g.called-t.refusals.asked > noAnswer
		if unused {
			t.refusals.enter(now, Trusted)
		}
		for i := range t.classes {
			if c := &t.classes[i]; c.state != Trusted && (unused || now-c.reviewed > memory) {
				c.apply(now, decision{action: trust})
			}
		}
	}
}
