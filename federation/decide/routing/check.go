package routing

import (
	"cmp"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// Check is one of the rules that each candidate goes through, in this order.
type Check uint8

// The checks. All of them are made, also behind one that takes the candidate out, so that
// a trace shows everything that stands in its way.
const (
	CheckMember    Check = iota // is a member, lets us call, and exports what gateways carry
	CheckResidency              // may serve our cluster's calls
	CheckHealth                 // its owner says that something is ready
	CheckAge                    // its owner has said so lately
	CheckPath                   // bytes can be expected to arrive
	CheckDrain                  // nobody drains it
	CheckLatency                // is near enough
	Checks
)

// Outcome is what a check made of a candidate.
type Outcome uint8

// The outcomes.
const (
	Passed     Outcome = iota
	LastResort         // stays, to be tried last
	Out
	// Degraded is only in a Step: the gateways find that it serves badly.
	Degraded
)

// finding is an outcome with its reason; a check that says nothing of a candidate gives none.
type finding struct {
	Outcome
	Reason
}

// findings are those of one candidate, by Check.
type findings [Checks]finding

// sharedChecks are those on which all clusters agree, whichever of them calls. Each looks at one thing and writes down in the
// candidate what it saw.
var sharedChecks = [Checks]func(*weighing, *Candidate, *exporter) finding{
	CheckMember:    (*weighing).member,
	CheckResidency: (*weighing).residency,
	CheckHealth:    (*weighing).health,
	CheckDrain:     (*weighing).drain,
}

// exporter is a cluster that exports the port, with what is known of it.
type exporter struct {
	export *federation.Export
	site   site
	member bool
	place  place
	record federation.HeldRecord
	known  bool
	// silence is how old its owner's word is, or for how long it has been waited for.
	silence time.Duration
}

// assess makes the shared checks.
func (w *weighing) assess(x *exporter) (c Candidate, found findings) {
	c = Candidate{Cluster: x.export.Cluster, Order: x.export.Order, Region: x.site.region, Weight: 1}
	for i, check := range sharedChecks {
		if check != nil {
			found[i] = check(w, &c, x)
		}
	}
	return c, found
}

// judge adds to an exporter's assessment what holds for our own cluster as its caller.
func (w *weighing) judge(x *exporter) Candidate {
	c, found := w.assess(x)
	found[CheckMember] = w.access(x, found[CheckMember])
	found[CheckResidency] = cmp.Or(w.callerResidency(&c), found[CheckResidency])
	found[CheckAge] = w.age(x)
	found[CheckPath] = w.path(&c, x)
	found[CheckLatency] = w.latency(&c, x)
	c.conclude(&found)
	return c
}

// conclude takes the reason from the first finding that takes the candidate out; else from the first that puts it last;
// else from the last that had something to say.
func (c *Candidate) conclude(found *findings) {
	worst := Passed
	c.Reason = ReasonHealthy
	for i, f := range found {
		c.Trace[i] = f.Outcome
		if f.Outcome > worst || f.Outcome == Passed && worst == Passed && f.Reason != "" {
			worst, c.Reason = f.Outcome, f.Reason
		}
	}
	c.In, c.LastResort = worst != Out, worst == LastResort
}

func (w *weighing) member(_ *Candidate, x *exporter) finding {
	switch {
	case !x.member:
		return finding{Out, ReasonNotMember}
	case x.export.Headless != w.headless:
		return finding{Out, ReasonHeadless}
	case x.export.IsStandby() && !w.fence.On:
		return finding{Out, ReasonAwaitingPolicy}
	}
	return finding{}
}

// access adds the exporter's access rules, and our own cluster's order, to the finding of member.
func (w *weighing) access(x *exporter, member finding) finding {
	switch {
	case x.member && !x.export.Audience.Admits(w.in.Self):
		return finding{Out, ReasonAccessDenied}
	case member.Outcome == Passed && w.rules.Excludes(x.export.Cluster, x.site.region):
		return finding{Out, ReasonUnlisted}
	}
	return member
}

// residency fails closed: a cluster that is not attested to be where the service may be is out. So are all but the active cluster.
func (w *weighing) residency(c *Candidate, x *exporter) finding {
	for i := range w.residencies {
		if rule, ok := w.residencies[i].Permits(x.site.location, x.site.attested); !ok {
			c.Forbidden, c.ForbiddenBy = rule, w.residencies[i].Policy
			return finding{Out, ReasonForbidden}
		}
	}
	if w.fence.On && c.Cluster != w.fence.Active {
		return finding{Out, ReasonNotActive}
	}
	return finding{}
}

// callerResidency takes every exporter out if our own cluster may not call the service. The first residency that objects is named.
func (w *weighing) callerResidency(c *Candidate) finding {
	for i := range w.residencies {
		r := &w.residencies[i]
		if c.Forbidden != "" && c.ForbiddenBy == r.Policy {
			break
		}
		rule, ok := r.Permits(w.ground.caller, w.ground.attested)
		c.ForbidsCaller = !ok
		if ok && r.MaxPolicyAge > 0 {
			rule, ok = "maxPolicyAge", w.in.PolicyAge <= r.MaxPolicyAge
			w.agesUntil(w.in.PolicyAge, r.MaxPolicyAge)
		}
		if !ok {
			c.Forbidden, c.ForbiddenBy = rule, r.Policy
			return finding{Out, ReasonForbidden}
		}
	}
	return finding{}
}

// health believes the owner, and nobody else, that nothing is ready.
func (w *weighing) health(c *Candidate, x *exporter) finding {
	if !x.known {
		return finding{Passed, ReasonHealthUnknown}
	}
	r := &x.record
	c.HealthKnown, c.Ready, c.Total, c.HealthAge = true, r.Ready, r.Total, r.Age
	c.Capacity, c.Load, c.Errors, c.Zones = r.Capacity, r.Load, r.Errors, r.Zones
	c.Weight, c.Failing = max(1, r.Ready), r.Failing
	switch {
	case r.Withdrawn:
		return finding{Out, ReasonWithdrawn}
	case r.Ready == 0 && r.Capacity > 0 && (w.terminating || w.rules.Mode == federation.ModeAutomatic && RankPods(c.Cluster, r.HealthRecord, w.in.Drains) < RankOut):
		return c.demote(RankDrained, ReasonTerminating)
	case r.Ready == 0:
		return finding{Out, ReasonNoReadyEndpoints}
	}
	return finding{}
}

func (w *weighing) age(x *exporter) finding {
	if w.rules.MaxRecordAge == 0 || x.site.near == ownCluster {
		return finding{}
	}
	w.agesUntil(x.silence, w.rules.MaxRecordAge)
	if x.silence > w.rules.MaxRecordAge {
		return finding{Out, ReasonRecordTooOld}
	}
	return finding{}
}

// path follows the policy on partitions where the data path is dead.
func (w *weighing) path(c *Candidate, x *exporter) finding {
	if x.site.near == ownCluster {
		c.Verdict = federation.Verdict{Kind: federation.Reachable, Cause: "this cluster"}
		return finding{}
	}
	c.Verdict = w.in.Verdicts[c.Cluster]
	var rank Rank
	rank, c.Via = RankPath(c.Verdict.Kind, w.in.Relays[c.Cluster], w.residencies, w.in.Locations)
	reason := ReasonPathDead
	if rank == RankRelayed {
		reason = ReasonRelayed
	}
	switch on := w.rules.OnPartition; {
	case rank == 0:
		return finding{}
	case rank == RankDrained:
		return c.demote(rank, ReasonDraining)
	case on == federation.PartitionWithdraw || on == federation.PartitionWithdrawWithQuorum && c.Verdict.Quorum():
		c.Via = ""
		return finding{Out, ReasonPartitioned}
	case on == federation.PartitionKeep:
		return finding{Passed, reason}
	}
	return c.demote(rank, reason)
}

func (w *weighing) drain(c *Candidate, x *exporter) finding {
	c.Held = slices.ContainsFunc(w.holds, func(h federation.Hold) bool { return h.Cluster == c.Cluster })
	for _, d := range w.in.Drains {
		if x.member && !w.headless && d.Covers(w.in.Members[c.Cluster], w.port.Service) {
			c.Drain = d.ID
			return c.demote(RankDrained, ReasonDrained)
		}
	}
	if c.Held {
		return c.demote(RankDrained, ReasonHeld)
	}
	return finding{}
}

// latency: a region that nobody has measured is not known to be too far.
func (w *weighing) latency(c *Candidate, x *exporter) finding {
	if x.site.near != elsewhere {
		return finding{}
	}
	if far := w.ground.far[c.Region]; far.measured > 0 {
		c.Distance, c.DistanceAge = far.held, max(0, w.now-far.at)
	}
	switch {
	case w.rules.MaxAddedLatency == 0 || c.Distance <= w.rules.MaxAddedLatency:
		return finding{}
	case w.rules.BeyondLatency == federation.BeyondServe:
		return c.demote(RankDrained, ReasonTooFar)
	}
	return finding{Out, ReasonTooFar}
}

const (
	// mostlyFailing is the part of its endpoints, in thousandths, above which a failing health check
	// makes a cluster degraded. Up to it, the cluster's gateways just prefer the other endpoints.
	mostlyFailing = 500
	// clearlyBetter is how many thousandths fewer must fail in another cluster.
	clearlyBetter = 250
	// confirmAfter is how long that must hold before traffic moves. An illness that all clusters share
	// is not found by all of them at the same moment, and neither is its end.
	confirmAfter = 1500 * time.Millisecond
)

// FailsCheck says whether so many of a cluster's endpoints fail the export's health check that it is degraded.
func FailsCheck(failing federation.Measure) bool { return failing.PerMille > mostlyFailing }

// ChecksBetter says whether one result of a health check is clearly better than another. Any pod that passes is better than none.
func ChecksBetter(failing, than federation.Measure) bool {
	return failing.Known && (failing.PerMille+clearlyBetter <= than.PerMille || than.PerMille == whole && failing.PerMille < whole)
}

// degrade compares the results of the exports' health checks. A cluster whose endpoints mostly fail counts as
// ready only in proportion to the best cluster, so its traffic spills, and returns, as for pods that are not
// ready. It is a last resort if none of them passes.
//
// It returns since when each cluster has done worse, and was is its last result. atOnce skips confirmAfter: a new leader
// that waited would send traffic back to a cluster that its predecessor has left.
func (w *weighing) degrade(cs []Candidate, was []wait, atOnce bool) (worse []wait) {
	w.discounts = w.discounts[:0]
	for i := range cs {
		c := &cs[i]
		if !c.In || !FailsCheck(c.Failing) {
			continue
		}
		c.Degraded = federation.Degradation{Symptom: federation.SymptomCheck, Here: c.Failing.PerMille}
		if c.Reason == ReasonHealthy {
			c.Reason = ReasonDegraded
		}
		best := w.bestChecked(cs, c)
		if best == nil || !ChecksBetter(best.Failing, c.Failing) {
			continue
		}
		c.Degraded.Other, c.Degraded.There = best.Cluster, best.Failing.PerMille
		since := sinceOf(was, c.Cluster, w.now)
		if atOnce {
			since = w.now - confirmAfter
		}
		worse = append(worse, wait{c.Cluster, since})
		switch {
		case w.now < since+confirmAfter:
			w.wake(since + confirmAfter)
		case w.rules.Degraded != federation.DegradedReport:
			w.demote(c)
		}
	}
	return worse
}

// bestChecked is the first of the clusters that may take traffic and have the fewest failing endpoints; nil
// is none. One without a result is not known to do better. A last resort counts only if no pod of ill passes.
func (w *weighing) bestChecked(cs []Candidate, ill *Candidate) (best *Candidate) {
	for i := range cs {
		c := &cs[i]
		eligible := c.Rank().Works() && (ill.Failing.PerMille == whole || c.Demotion == 0 && !below(c, w.rules.Spill.Floor))
		if eligible && c.Failing.Known && (best == nil || c.Failing.PerMille < best.Failing.PerMille) {
			best = c
		}
	}
	return best
}

func (w *weighing) demote(c *Candidate) {
	counts := part1000(uint32(whole-min(c.Degraded.Here, whole)), uint32(whole-c.Degraded.There))
	w.discounts = append(w.discounts, part{c.Cluster, whole - counts})
	c.Weight = max(1, uint32(float64(c.Weight)*w.counted(c)+0.5))
	if counts == 0 {
		c.LastResort, c.Trace[CheckHealth], c.Demotion = true, LastResort, c.Demotion|RankFailing
	}
}

// counted is the part of a candidate's ready endpoints that count as such, 0 to 1.
func (w *weighing) counted(c *Candidate) float64 {
	return float64(whole-shareOf(w.discounts, c.Cluster)) / whole
}

// noteMoved completes the evidence with how much of its share each demoted candidate has lost.
func (w *weighing) noteMoved(cs []Candidate) {
	if len(w.discounts) == 0 {
		return
	}
	usual := w.resting(cs)
	for i := range cs {
		switch c, own := &cs[i], shareOf(usual, cs[i].Cluster); {
		case shareOf(w.discounts, c.Cluster) == 0:
		case c.Share < own:
			c.Degraded.Moved = part1000(uint32(own-c.Share), uint32(own))
		case c.LastResort:
			c.Degraded.Moved = whole
		}
	}
}
