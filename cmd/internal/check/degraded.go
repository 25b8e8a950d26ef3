package check

import (
	"fmt"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// checkDegradedTargets judges what callers get from the clusters of all imported ports, or of one service's.
func checkDegradedTargets(j judge) []Result {
	if j.Status.Err != nil || j.leaderless {
		return nil // the checks of the leader and the links say so
	}
	var out []Result
	for _, s := range j.Status.Value.Services {
		if j.Service != nil && s.Service != j.Service.Name.String() {
			continue
		}
		for _, c := range s.Candidates {
			if c.Degraded != nil && !explainedByRoot(&s, &c) {
				out = append(out, degradedTarget(s, c))
			}
		}
	}
	return bounded(degraded, out)
}

// degradedTarget fails while a target keeps all of its traffic. A link that carries badly fails only with
// the calls that it carries: those may well succeed. A change that fails no call may be intended.
func degradedTarget(s explain.Service, c explain.Candidate) Result {
	d := c.Degraded
	ofLink := slices.Contains([]federation.Symptom{federation.SymptomLoss, federation.SymptomQueueing}, d.Symptom)
	report := degraded.warn
	if c.Share > 0 && d.Moved == 0 && !ofLink && !d.Advisory && d.AgeMS == 0 {
		report = degraded.fail
	}
	port := federation.ServicePort{Port: s.Port, Protocol: s.Protocol}.PortText()
	found := report("%s:%s is degraded in %s: %s", s.Service, port, c.Cluster, s.DegradedText(c))
	repair := fmt.Sprintf("Check the pods of the Service in %s, and what they depend on.", c.Cluster)
	if ofLink {
		repair = fmt.Sprintf("Look for congestion or a faulty route between %s and %s.", s.From, c.Cluster)
	}
	switch why := s.Diagnosis; {
	case s.Troubled() && (why.Drill != "" || why.Cause.OfLink() || why.Cause == explain.CauseGateways) && (why.Cluster == c.Cluster || why.Cluster == s.From):
		return found.fix("The service may be well: %s", why)
	case c.Share == 0 || d.Moved > 0:
		return found.fix("%s Traffic returns by itself.", repair)
	case d.Needs != "":
		return found.fix("%s If the other clusters give the same answers, set %s in the service's RoutingPolicy.", repair, d.Needs.Quoted())
	case d.Better != "":
		return found.fix("%s To move the traffic now, run `causewayctl drain service %s --cluster %s`.", repair, s.Service, c.Cluster)
	}
	return found.fix("%s `causewayctl explain %s` shows the other clusters.", repair, s.Service)
}

// checkDegradedPaths has a result for each path of a local gateway that is up and carries badly.
func checkDegradedPaths(j judge) []Result {
	var out []Result
	for _, g := range j.Status.Value.Gateways {
		for _, p := range g.DegradedPaths {
			out = append(out, linkDegraded.warn("%s: %s", g.Instance, p).
				fix("Look for congestion or a faulty route between the nodes of %s and of %s. Gateways prefer other paths meanwhile.", g.Instance, p.Address))
		}
	}
	return bounded(linkDegraded, out)
}
