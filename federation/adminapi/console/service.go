package console

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// maxClusterNotes bounds the clusters of a port that get a sentence for the same kind of trouble.
const maxClusterNotes = 3

// serveService answers with no port for a service that the cluster does not import.
func (c *Console) serveService(w http.ResponseWriter, r *http.Request) {
	name := federation.ServiceName{Namespace: r.PathValue("namespace"), Name: r.PathValue("name")}
	now := c.observe()
	ports, failed := now.ports(&name), now.FailedDestinations()
	explained, _ := c.deps.API.Explain(r.Context(), name) // it fails while nothing is decided, and then no port has details
	for i := range ports {
		p := &ports[i]
		if n := slices.IndexFunc(explained, func(s explain.Service) bool { return s.Port == p.key.Port && s.Protocol == p.key.Protocol }); n >= 0 {
			p.addDetails(&explained[n], slices.DeleteFunc(slices.Clone(failed), func(j federation.Judgement) bool { return j.Service != p.key }))
		}
	}
	writeJSON(w, ports)
}

// addDetails adds what `causewayctl explain` gets, a label for each exporter, and the notes. failed are the port's own.
func (p *port) addDetails(s *explain.Service, failed []federation.Judgement) {
	p.Explained, p.Labels = s, map[string]label{}
	note := func(applies bool, format string, args ...any) {
		if applies {
			p.Notes = append(p.Notes, fmt.Sprintf(format, args...))
		}
	}
	o := p.Objectives
	note(o.Late > 0, "%.1f %% of recent responses took longer than %s.", 100*o.Late, explain.MillisText(o.LatencyMS))
	if p.From != nil {
		note(true, "It has left %s: %s.", p.From.Cluster, p.Why)
	}
	degraded := 0
	for i := range s.Candidates {
		c := &s.Candidates[i]
		p.Labels[c.Cluster] = candidateLabel(c, p.Tone, slices.ContainsFunc(failed, func(j federation.Judgement) bool { return string(j.Cluster) == c.Cluster }))
		if c.Degraded != nil {
			degraded++
			note(degraded <= maxClusterNotes, "%s is degraded: %s.", c.Cluster, s.DegradedText(*c))
		}
		note(c.Held, "%s awaits a manual failback: run `causewayctl failback %s`.", c.Cluster, s.Service)
	}
	for _, j := range first(failed, maxClusterNotes) {
		note(!slices.Contains(p.degradedIn, j.Cluster), "%s.", j)
	}
	note(p.State == routeSpilling, "Too few endpoints are ready in %s, so a part goes elsewhere.", p.To.Cluster)
	note(s.Shed > 0, "%.1f %% of new connections are refused for lack of capacity.", 100*s.Shed)
	note(s.Moving, "Traffic is moving in steps.")
	note(s.Advised, "Traffic would move, but the policy's mode is Advise.")
	note(s.DwellLeftMS > 0, "Traffic begins to return in %s.", ageText(time.Duration(s.DwellLeftMS+999)*time.Millisecond))
	note(s.Rule == routing.RuleDefault, "No policy orders the clusters, so the nearest one comes first.")
	note(s.Rule != routing.RuleDefault, "The policy %s orders the clusters.", strings.TrimSpace(s.Rule+" "+s.Entry))
}
