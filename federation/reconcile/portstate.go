package reconcile

import (
	"cmp"
	"fmt"
	"strings"
	"time"
	"unicode"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/httprule"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/explain/diagnosis"
)

// storeStaleAfter is how long the policy store may be silent before a diagnosis says so. A reconnect takes a second or two.
const storeStaleAfter = 10 * time.Second

// portState gathers what the control plane knows of a port. calls is the diagnosis of its calls alone.
func (v Diagnoser) portState(d *routing.Decision, calls *explain.Diagnosis) *diagnosis.State {
	port, report := d.Port, v.Diagnoses
	s := &diagnosis.State{
		Decision: d, Drills: report.Drills, Late: v.late(port), Burn: v.burn(port.Service), InvalidRoute: invalidRoute(v.HTTPRouting.Rules[port]),
		PolicyMistake: report.Policies.Mistake(d), Unexported: report.Unexported[port], Stale: v.staleness(),
	}
	_, s.Called = report.Ports[port]
	if d.Fence.Active != "" {
		s.LeaseFault = report.Policies.LeaseFaults[d.Fence.Policy]
	}
	if ignored := v.IgnoredExports[port.Service]; len(ignored) > 0 {
		s.IgnoredExport = ignored[0].String()
	}
	for i := range d.Candidates {
		if c := &d.Candidates[i]; !c.Degraded.IsZero() {
			if s.FailedAgo == nil {
				s.FailedAgo = map[federation.ClusterName]time.Duration{}
			}
			s.FailedAgo[c.Cluster] = failedAgo(v.Gateways, port, c.Cluster, calls)
		}
	}
	return s
}

// late is nil unless more of a port's responses are late than its latencyP99 allows.
func (v Diagnoser) late(port federation.ServicePort) *explain.Late {
	got := v.Responses[port]
	if !got.Missed() {
		return nil
	}
	o := v.Decisions[port].Objectives
	return &explain.Late{Share: got.LateShare(), LimitMS: explain.Millis(o.LatencyP99), Counted: o.Responses}
}

// burn is nil unless this cluster's callers use up a service's error budget too fast.
func (v Diagnoser) burn(service federation.ServiceName) *explain.Burn {
	if b := v.Burns[service]; b.Fast() {
		return &explain.Burn{Last5m: b.Short, Last1h: b.Long}
	}
	return nil
}

// invalidRoute names the first rule that answers some requests with status 500, and says why.
func invalidRoute(rules []httprule.Rule) string {
	for i := range rules {
		why := rules[i].Invalid
		for n := range rules[i].Backends {
			if b := &rules[i].Backends[n]; b.Weight > 0 {
				why = cmp.Or(why, b.Invalid)
			}
		}
		if why != "" {
			return rules[i].Name + ": " + why
		}
	}
	return ""
}

func (v Diagnoser) staleness() string {
	switch {
	case v.APIServerLost:
		return fmt.Sprintf("The operator of %s cannot read its API server, so local endpoints are as last seen", v.Self)
	case v.LeaseLost:
		return fmt.Sprintf("The API server of %s delays or refuses writes, so imports and policies wait", v.Self)
	case v.StoreSynced && !v.Store.Connected && v.Store.Age >= storeStaleAfter:
		return "The policy store does not answer, so exports, policies and drains are as last seen"
	}
	return ""
}

// policyStates finds what is wrong with policies, once for all the services that they concern.
func (v Diagnoser) policyStates() diagnosis.Policies {
	out := diagnosis.Policies{Unaccepted: map[string][]diagnosis.Unaccepted{}, Unplaced: map[federation.PolicyID]string{}, LeaseFaults: map[federation.PolicyID]string{}}
	for m := range v.Registered() {
		for _, p := range v.Presence[m.Name].Unaccepted {
			text := fmt.Sprintf("RoutingPolicy %s/%s in %s is not accepted: %s", p.Namespace, p.Name, m.Name, p.Message)
			out.Unaccepted[p.Namespace] = append(out.Unaccepted[p.Namespace], diagnosis.Unaccepted{UnacceptedPolicy: p, Text: printable(text)})
		}
	}
	for _, p := range v.InForce() {
		if unplaced := p.Residency.UnknownPlaces(v.Locations, v.Registered()); unplaced != "" {
			out.Unplaced[p.ID] = unplaced
		}
		if p.Active.Serving() != "" {
			out.LeaseFaults[p.ID] = v.Fencing().leaseFault(p.Active)
		}
	}
	return out
}

// printable keeps another member's text from steering a terminal.
func printable(text string) string {
	return strings.Map(func(r rune) rune {
		if unicode.IsPrint(r) {
			return r
		}
		return ' '
	}, text)
}
