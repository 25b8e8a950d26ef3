package console

import (
	"fmt"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// degradedCluster is a cluster that serves some imported ports badly.
type degradedCluster struct {
	// services has the service of each such port.
	services []string
	// port is the first of them by name, and evidence is that port's.
	port     federation.ServicePort
	evidence string
}

func (c degradedCluster) String() string {
	text := fmt.Sprintf("%s: %s", c.port, c.evidence)
	switch more := len(c.services) - 1; more {
	case 0:
		return text
	case 1:
		return text + "; 1 more port"
	default:
		return fmt.Sprintf("%s; %d more ports", text, more)
	}
}

func degradedClusters(v *reconcile.View) map[federation.ClusterName]degradedCluster {
	out := map[federation.ClusterName]degradedCluster{}
	for port, c := range v.Degraded() {
		one, known := out[c.Cluster]
		if !known {
			one.port, one.evidence = port, c.Degraded.Describe(c.Cluster)
		}
		one.services = append(one.services, port.Service.String())
		out[c.Cluster] = one
	}
	return out
}

// degradedEvents has an event for each cluster that begins or ceases to be degraded for any port.
func (t *timeline) degradedEvents(v *reconcile.View, now time.Time) (out []event) {
	next := episodes{}
	for name, c := range degradedClusters(v) {
		was, ongoing := t.degraded[name]
		if next[name] = was; ongoing && !t.outlasts(was) {
			continue
		}
		e := episode{began: now, earlier: ongoing || now.Sub(t.began) < settling}
		if outage, down := t.outages[name]; !down || outage.drill != "" {
			e.drill = t.drillBehind(v, name, func(f fault) bool { return f.spec.Target.ControlPlane == "" && f.spec.Target.Covers(c.port.Service) })
		}
		next[name] = e
		out = append(out, event{Earlier: e.earlier, Kind: kindCluster, Tone: toneWarn, Title: string(name) + ": degraded", Detail: c.String()}.naming(c.services).ofDrill(e.drill))
	}
	for name, was := range t.degraded {
		if _, still := next[name]; !still && !member(v, name).Verdict.Kind.Dead() {
			out = append(out, event{Kind: kindCluster, Tone: toneGood, Title: string(name) + ": no longer degraded"}.ofDrill(was.drill))
		}
	}
	t.degraded = next
	return sortedByTitle(out)
}

// servesDegraded says whether a degraded target keeps a large part of its traffic.
func servesDegraded(d routing.Decision) bool {
	return slices.ContainsFunc(d.Candidates, func(c routing.Candidate) bool { return !c.Degraded.IsZero() && c.Share > 0 && !c.Left })
}
