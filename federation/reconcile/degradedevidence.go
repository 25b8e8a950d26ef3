package reconcile

import (
	"cmp"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// gatewayEvidence is what this cluster's gateways report of degraded targets and paths.
type gatewayEvidence struct {
	self    federation.ClusterName
	exports map[federation.ServiceName][]federation.Export
	// gateways are all that report, by instance; nil while none has evidence.
	gateways []gatewayFindings
	// degraded has each target that some gateway reports; that of a link has no port.
	degraded map[target]bool
	// ports are those of degraded, and anyLink says that it has a link.
	ports   map[federation.ServicePort]bool
	anyLink bool
}

// gatewayFindings is one gateway's report, indexed.
type gatewayFindings struct {
	instance string
	calls    map[federation.ServicePort]table.PortCalls
	requests table.Requests
	targets  map[target]federation.Degradation
	// links has the best path that is up to each peer.
	links map[federation.ClusterName]table.PathReport
}

func gatherEvidence(r *round) gatewayEvidence {
	found := false
	for g := range r.Gateways.reporting(r.now) {
		found = found || len(g.Report.Degraded) > 0 || slices.ContainsFunc(g.Report.Paths, func(p table.PathReport) bool { return !p.Degraded.IsZero() })
	}
	if !found {
		return gatewayEvidence{}
	}
	e := gatewayEvidence{self: r.self, exports: r.stored.Exports, degraded: map[target]bool{}, ports: map[federation.ServicePort]bool{}}
	for g := range r.Gateways.reporting(r.now) {
		f := findingsOf(&g.Report)
		for t := range f.targets {
			e.degraded[t], e.ports[t.port] = true, true
		}
		for cluster := range f.links {
			if !f.links[cluster].Degraded.IsZero() {
				e.degraded[target{cluster: cluster}], e.anyLink = true, true
			}
		}
		e.gateways = append(e.gateways, f)
	}
	slices.SortFunc(e.gateways, func(a, b gatewayFindings) int { return cmp.Compare(a.instance, b.instance) })
	return e
}

func findingsOf(report *table.GatewayReport) gatewayFindings {
	f := gatewayFindings{
		instance: report.Instance, calls: report.Calls, requests: report.Requests,
		targets: make(map[target]federation.Degradation, len(report.Degraded)), links: map[federation.ClusterName]table.PathReport{},
	}
	for _, t := range report.Degraded {
		f.targets[target{t.Port, t.Cluster}] = t.Degradation
	}
	for i := range report.Paths {
		p := &report.Paths[i]
		best, known := f.links[p.Cluster]
		if p.State == table.PathUp && (!known || p.Degraded.IsZero() || p.Degraded.Here < best.Degraded.Here) {
			f.links[p.Cluster] = *p
		}
	}
	return f
}

// concerns says whether there may be evidence against a target of the port.
func (e *gatewayEvidence) concerns(port federation.ServicePort) bool {
	return e.anyLink || e.ports[port]
}

// against merges the gateways' evidence on one target. The figures are one gateway's, so that they belong
// together. Moved is of all gateways' calls: one that finds nothing wrong moves none of its own.
func (e *gatewayEvidence) against(d *routing.Decision, cluster federation.ClusterName) federation.Degradation {
	if !e.degraded[target{d.Port, cluster}] && !e.degraded[target{cluster: cluster}] {
		return federation.Degradation{}
	}
	var strongest federation.Degradation
	var moved, calls uint64
	called := slices.ContainsFunc(e.gateways, func(g gatewayFindings) bool { return g.calls[d.Port].Outcomes > 0 })
	for i := range e.gateways {
		g := &e.gateways[i]
		own := g.targets[target{d.Port, cluster}]
		if link := e.ofLink(g, d, cluster); own.IsZero() || link.Moved > own.Moved {
			own = link
		}
		weight := uint64(g.calls[d.Port].Outcomes)
		if !called || !own.IsZero() {
			weight = max(weight, 1)
		}
		moved, calls = moved+weight*uint64(own.Moved), calls+weight
		if !own.IsZero() && (strongest.IsZero() || stronger(own, strongest)) {
			strongest = own
		}
	}
	strongest.Moved = uint16(moved / max(calls, 1)) //nolint:gosec // a mean of thousandths
	return strongest
}

// stronger prefers evidence that names a better cluster, then that of failures, then that which says why no cluster is better, and then the worse figure.
func stronger(a, b federation.Degradation) bool {
	if (a.Other == "") != (b.Other == "") {
		return a.Other != ""
	}
	if a.Advisory() != b.Advisory() {
		return b.Advisory()
	}
	if (a.Veto.Cluster == "") != (b.Veto.Cluster == "") {
		return a.Veto.Cluster != ""
	}
	return a.Here > b.Here
}

// ofLink is what a gateway's paths mean for a target: if all that are up are degraded, the gateway
// prefers the next target that has a sound one.
func (e *gatewayEvidence) ofLink(g *gatewayFindings, d *routing.Decision, cluster federation.ClusterName) federation.Degradation {
	evidence := g.links[cluster].Degraded
	if evidence.IsZero() {
		return evidence
	}
	for i := range d.Candidates {
		c := &d.Candidates[i]
		link, up := g.links[c.Cluster]
		if !c.In || c.LastResort || c.Cluster != e.self && (!up || !link.Degraded.IsZero()) {
			continue
		}
		if evidence.Other = c.Cluster; evidence.Symptom == federation.SymptomLoss {
			evidence.There = uint16(link.Loss * 1000)
		}
		sessions := d.HTTP.Session != federation.HTTPSession{} && federation.IsHTTP(d.AppProtocol) // they take the place of affinity
		if d.MovesDegraded() && (sessions || !federation.HasAffinity(e.exports[d.Port.Service])) {
			evidence.Moved = g.moved(d, cluster)
		}
		break
	}
	return evidence
}

// moved is the part of a target's calls that a gateway sends elsewhere, by its counts: it stays on a degraded
// path unless the other is clearly better, and does not report that choice. With few calls it is taken to leave.
func (g *gatewayFindings) moved(d *routing.Decision, cluster federation.ClusterName) uint16 {
	requests := g.requests[d.Port]
	var all uint64
	for name := range requests {
		all += uint64(requests[name].Count)
	}
	due := all * uint64(candidate(d, cluster).Share) / 1000
	if due < enoughForDrift {
		return 1000
	}
	return uint16(1000 - 1000*min(uint64(requests[cluster].Count), due)/due) //nolint:gosec // at most 1000
}
