package reconcile

import (
	"iter"
	"maps"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// A target counts as left once the gateways move leftFrom thousandths of its calls, and until they move
// less than leftUntil. The gap keeps a split near one half from showing as one failover after another.
const leftFrom, leftUntil = 500, 250

// degradations add the gateways' evidence to the solver's decisions, so that every view shows what callers get.
// The route table is made without it: each gateway acts on its own evidence. The zero value has none.
type degradations struct {
	evidence gatewayEvidence
	// decisions are the last ones with the evidence. The map is replaced, never written to.
	decisions map[federation.ServicePort]routing.Decision
	// departures are the targets that are left, or would be but for the mode Advise.
	departures map[target]federation.ClusterName
	// changes grows when departures differ.
	changes uint64
}

// target is one cluster's part in an imported port.
type target struct {
	port    federation.ServicePort
	cluster federation.ClusterName
}

// update takes in the reports of a round, and returns the decisions with their evidence.
func (g *degradations) update(r *round, decisions map[federation.ServicePort]routing.Decision) map[federation.ServicePort]routing.Decision {
	g.evidence, g.decisions = gatherEvidence(r), decisions
	var departures map[target]federation.ClusterName
	if len(g.evidence.degraded) > 0 {
		g.decisions, departures = maps.Clone(decisions), map[target]federation.ClusterName{}
		for port := range decisions {
			if !g.evidence.concerns(port) {
				continue
			}
			d := g.apply(decisions[port])
			g.decisions[port] = d
			for i := range d.Candidates {
				if c := &d.Candidates[i]; c.Left || d.Advised && c.Degraded.Other != "" {
					departures[target{port, c.Cluster}] = c.Degraded.Other
				}
			}
		}
	}
	if !maps.Equal(departures, g.departures) {
		g.changes++
	}
	g.departures = departures
	return g.decisions
}

// apply returns a decision whose shares are those that the gateways follow, and whose degraded targets say so.
func (g *degradations) apply(solved routing.Decision) routing.Decision {
	d := solved
	d.Candidates = slices.Clone(solved.Candidates)
	for i := range d.Candidates {
		c, planned := &d.Candidates[i], &solved.Candidates[i]
		if !c.In || c.Verdict.Kind.Dead() || !c.Degraded.IsZero() && c.Share == 0 { // it is avoided for a stronger reason
			continue
		}
		evidence := g.evidence.against(&solved, c.Cluster)
		if evidence.IsZero() {
			continue
		}
		if c.Degraded = evidence; !c.LastResort {
			c.Reason = routing.ReasonDegraded
		}
		other := candidate(&d, evidence.Other)
		switch {
		case other == nil || planned.Share == 0:
		case d.Mode == federation.ModeAdvise && d.OnDegraded != federation.DegradedReport:
			d.Advised, c.Want, other.Want = true, c.Want-planned.Want, other.Want+planned.Want
		default:
			moved := part(planned.Share, evidence.Moved)
			c.Share, other.Share = c.Share-moved, other.Share+moved
			_, wasLeft := g.departures[target{d.Port, c.Cluster}]
			c.Left = evidence.Moved >= leftFrom || wasLeft && evidence.Moved >= leftUntil
		}
	}
	if _, served := d.Winner(); !served { // each target was left for another, so they share the calls
		for i := range d.Candidates {
			d.Candidates[i].Left = false
		}
	}
	return d
}

// Degraded yields the degraded targets of all imported ports, by port. The candidates are read only.
func (o *Observations) Degraded() iter.Seq2[federation.ServicePort, *routing.Candidate] {
	return func(yield func(federation.ServicePort, *routing.Candidate) bool) {
		var ports []federation.ServicePort
		for port := range o.Decisions {
			if slices.ContainsFunc(o.Decisions[port].Candidates, func(c routing.Candidate) bool { return !c.Degraded.IsZero() }) {
				ports = append(ports, port)
			}
		}
		slices.SortFunc(ports, federation.ServicePort.Compare)
		for _, port := range ports {
			candidates := o.Decisions[port].Candidates
			for i := range candidates {
				if c := &candidates[i]; !c.Degraded.IsZero() && !yield(port, c) {
					return
				}
			}
		}
	}
}

// candidate is nil for a cluster that is no target.
func candidate(d *routing.Decision, cluster federation.ClusterName) *routing.Candidate {
	for i := range d.Candidates {
		if c := &d.Candidates[i]; c.Cluster == cluster && c.In {
			return c
		}
	}
	return nil
}

// part multiplies thousandths.
func part(a, b uint16) uint16 { return uint16(uint32(a) * uint32(b) / 1000) } //nolint:gosec // both are at most 1000
