package routing

import (
	"fmt"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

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
func (w *weighing) degrade(cs []Candidate, was, next *course) {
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
		if w.confirmed(c.Cluster, was, next) && w.rules.Degraded != federation.DegradedReport {
			w.demote(c)
		}
	}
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

// confirmed says whether another cluster has done better for confirmAfter. A new leader does not wait: it would
// send traffic back to a cluster that its predecessor has left.
func (w *weighing) confirmed(name federation.ClusterName, was, next *course) bool {
	since := w.now
	if at := slices.IndexFunc(was.worse, func(x wait) bool { return x.cluster == name }); at >= 0 {
		since = was.worse[at].since
	}
	if len(was.parts) == 0 || was.adopted || w.now-was.born < confirmAfter {
		since = w.now - confirmAfter
	}
	next.worse = append(next.worse, wait{name, since})
	if w.now < since+confirmAfter {
		w.wake(since + confirmAfter)
		return false
	}
	return true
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

// sayCheck adds the health check's result to the step that tells of a candidate's endpoints.
func (c *Candidate) sayCheck(s Step) Step {
	switch {
	case c.Degraded.Symptom == federation.SymptomCheck:
		s.Value += "; " + c.Degraded.String()
		s.Instead = "its endpoints pass the health check"
	case c.Failing.Known:
		s.Value += fmt.Sprintf("; %s fail the health check", percent(c.Failing.PerMille))
	}
	return s
}
