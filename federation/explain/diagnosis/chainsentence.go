package diagnosis

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/explain"
)

const unseenText = "Calls that pass no gateway are unseen."

// quoted names a service for a reader who has asked about one in a namespace.
func quoted(service federation.ServiceName, namespace string) string {
	if service.Namespace == namespace {
		return "`" + service.Name + "`"
	}
	return "`" + service.String() + "`"
}

// unblamed is a port's own diagnosis, with what is known of its pods' calls if those pods are at fault.
func (c *chains) unblamed(port federation.ServicePort) explain.Diagnosis {
	s := c.suspects[port]
	d := s.own
	switch pairs := c.pairs[port.Service]; {
	case !d.Cause.OfPods() || d.Drill != "" || s.heaviest.direct():
	case s.heaviest.cluster != c.in.Self:
		d.Next += " " + askThere(port.Service, s.heaviest.cluster)
	case s.symptoms.tries == 0:
	case slices.Contains(c.in.OnHostNetwork, port.Service):
		d.Next += " They use their hosts' networks, so their own calls cannot be told from others, and are unseen."
	case len(pairs) == 0:
		d.Next += " None of their own calls has passed a gateway, and other calls are unseen."
	default:
		d.Next += c.dependenciesText(pairs, port.Service.Namespace) + " " + unseenText
	}
	return d
}

// dependenciesText tells of the dependencies that are not blamed. One that speaks no HTTP is not cleared by that: its
// requests share a few connections.
func (c *chains) dependenciesText(pairs []*pair, namespace string) (text string) {
	var cleared, opaque []string
	var distant *pair
	for _, p := range pairs {
		name, decision := quoted(p.name.Port.Service, namespace), c.in.Decisions[p.name.Port]
		if federation.IsHTTP(decision.AppProtocol) {
			cleared = append(cleared, name)
			continue
		}
		here := c.in.Members[c.in.Self].Region
		if winner, served := decision.Winner(); served && winner.Region != here {
			name += " in " + string(winner.Cluster)
			if distant == nil && p.Open > 0 {
				distant = p
			}
		}
		opaque = append(opaque, name)
	}
	if len(cleared) > 0 {
		text = fmt.Sprintf(" Their calls to %s do not account for this.", someOf(cleared))
	}
	if len(opaque) > 0 {
		text += fmt.Sprintf(" They connect to %s, whose requests gateways cannot read.", someOf(opaque))
	}
	if distant != nil {
		text += c.nearHint(distant.name, namespace, "If the distance is the cause")
	}
	return text
}

// nearHint is the sentence on how a caller can follow its dependency, with a leading space. It is empty for a caller with
// an active cluster, which follows nothing.
func (c *chains) nearHint(of federation.CallPair, namespace, lead string) string {
	if c.ports == nil {
		c.ports = map[federation.ServiceName]federation.ServicePort{}
		for port := range c.in.Decisions {
			c.ports[port.Service] = port
		}
	}
	caller, callee := quoted(of.Caller, namespace), quoted(of.Port.Service, namespace)
	switch d := c.in.Decisions[c.ports[of.Caller]]; {
	case d.Fence.On:
		return ""
	case slices.Contains(d.Near, of.Port.Service):
		return fmt.Sprintf(" The policy of %s keeps it near %s already: `causewayctl explain %s` says why it has not followed.", caller, callee, of.Caller)
	}
	return fmt.Sprintf(" %s, list %s in `spec.near` of the RoutingPolicy of %s.", lead, callee, caller)
}

func askThere(service federation.ServiceName, cluster federation.ClusterName) string {
	return fmt.Sprintf("`causewayctl explain %s` in %s follows their own calls.", service, cluster)
}

// inCycle is for a port whose blame leads only to services that blame each other.
func (c *chains) inCycle(port federation.ServicePort, s *suspect) explain.Diagnosis {
	d := s.own
	d.Next += fmt.Sprintf(" Their calls to %s are as bad, but lead into a cycle of calls, and nothing tells where that has begun. %s",
		quoted(s.blames[0].name.Port.Service, port.Service.Namespace), unseenText)
	return d
}

func (c *chains) mention(d explain.Diagnosis, p *pair, of explain.Diagnosis) explain.Diagnosis {
	callee := quoted(p.name.Port.Service, p.name.Caller.Namespace)
	d.Finding += fmt.Sprintf(" But its pods in %s call %s. At %s: %s", c.in.Self, callee, callee, of.Finding)
	d.Next = of.Next
	return d
}

// blamed is the diagnosis of a port at the beginning of a path. root is that of the port at its end, or nil if the reader
// may learn only what the last caller's calls have got.
func (c *chains) blamed(port federation.ServicePort, path []blame, root *explain.Diagnosis) explain.Diagnosis {
	s, last := c.suspects[port], path[len(path)-1]
	name := func(service federation.ServiceName) string { return quoted(service, port.Service.Namespace) }
	callee, to := last.name.Port, last.destination()
	d := s.own
	d.Cause, d.Detail, d.Cluster = explain.CauseDependency, "", string(to)
	d.Root = &explain.Root{Service: callee.Service.String(), Port: callee.Port, Protocol: callee.Protocol, Cause: explain.CauseUndecided}
	way := []string{name(port.Service)}
	for i, b := range path {
		if i < explain.MaxThrough && i < len(path)-1 {
			d.Root.Through = append(d.Root.Through, b.name.Port.Service.String())
		}
		if i < explain.MaxThrough || i == len(path)-1 {
			way = append(way, name(b.name.Port.Service))
		} else if i == explain.MaxThrough {
			way = append(way, "…")
		}
	}

	away, distant := "", c.distant(last)
	if root != nil && decided(root.Cause) {
		if distant = distant && root.Cluster != string(to); distant {
			away = c.awayText(last, name(callee.Service), federation.ClusterName(root.Cluster))
		}
	} else {
		distant = distant && to != last.usualCluster
	}
	sentences := []string{fmt.Sprintf("%s because %s calls %s%s%s: %s.", s.lead(), name(last.name.Caller), name(callee.Service), inCluster(to), c.perRequest(last), cmp.Or(away, last.text()))}
	if len(path) > 1 {
		sentences = append(sentences, "The way there: "+strings.Join(way, " → ")+".")
	}
	switch {
	case root == nil:
		d.Next = fmt.Sprintf("Ask the owners of the namespace %s.", callee.Service.Namespace)
	case decided(root.Cause):
		d.Cluster, d.Root.Cause, d.Root.Drill, d.Next = root.Cluster, root.Cause, root.Drill, root.Next
		sentences = append(sentences, c.rootText(last, name(callee.Service), root, away != ""))
	case !distant && to != "":
		d.Next = fmt.Sprintf("Check the pods of %s in %s, and what they depend on.", callee.Service, to)
	default:
		d.Next = fmt.Sprintf("`causewayctl explain %s` shows where its calls go, and why.", callee.Service)
	}
	if drill := c.drillAway(last); drill != nil && root != nil && root.Drill == "" {
		d.Root.Drill, d.Next, sentences = drill.Name, drill.nextStep(), append(sentences, drill.blame())
	}
	d.Finding = strings.Join(append(sentences, s.feltText(name(port.Service))), " ")
	if distant {
		d.Next += c.nearHint(last.name, port.Service.Namespace, "To keep the two together")
	}
	if s.heaviest.cluster != c.in.Self {
		d.Next += fmt.Sprintf(" The pods of %s in %s are no better: %s", name(port.Service), s.heaviest.cluster, askThere(port.Service, s.heaviest.cluster))
	}
	if !strings.Contains(d.Next, "unseen") {
		d.Next += " " + unseenText
	}
	return d
}

// rootText is the root's own finding. Of a move whose reason has been told, only the time is left to tell.
func (c *chains) rootText(last blame, name string, root *explain.Diagnosis, told bool) string {
	if s := c.suspects[last.name.Port]; told && s != nil && s.heaviest.moved && s.heaviest.text == root.Finding {
		return fmt.Sprintf("Each call to %s takes %s, usually %s.", name, duration(last.Mean()), duration(last.mean))
	}
	return fmt.Sprintf("At %s: %s", name, root.Finding)
}

func inCluster(c federation.ClusterName) string {
	if c == "" {
		return ""
	}
	return " in " + string(c)
}

// lead begins the sentence with what the port's callers feel.
func (s *suspect) lead() string {
	switch s.here.cause {
	case explain.CausePodsSlow:
		return "Slow"
	case explain.CausePodsHang:
		return "Hanging"
	default:
		return "Failing"
	}
}

// feltText is the evidence on the port itself.
func (s *suspect) feltText(name string) string {
	switch y := s.symptoms; {
	case y.tries == 0:
		return fmt.Sprintf("No call to %s in %s has ended in the last 10 s.", name, s.here.cluster)
	case s.here.cause == explain.CausePodsSlow:
		return fmt.Sprintf("That adds %s to the average call to %s.", duration(time.Duration(float64(y.added)/max(y.tries, 1))), name)
	default:
		text := fmt.Sprintf("%.0f of %.0f tries at %s in %s failed or got no answer in the last 10 s", min(y.tries, max(y.failed, y.unanswered)), y.tries, name, s.here.cluster)
		if s.own.Failing == 0 {
			return text + ", and other tries have served their callers."
		}
		return fmt.Sprintf("%s, and %s of its calls.", text, federation.WholePercent(s.own.Failing))
	}
}

// perRequest is empty unless the caller makes several calls for each of its own requests.
func (c *chains) perRequest(b blame) string {
	caller := c.callers[b.name.Caller]
	if n := float64(b.Count) * caller.local / max(caller.tries, 1); n >= 1.5 {
		return fmt.Sprintf(", %.0f times a request", n)
	}
	return ""
}

// text is what the caller's calls have got.
func (b blame) text() string {
	switch {
	case b.evidence == byWaiting:
		return fmt.Sprintf("%d of these calls are waiting for an answer, usually %.0f", b.Open, b.open)
	case b.evidence == byTime:
		return fmt.Sprintf("each of these calls takes %s, usually %s", duration(b.Mean()), duration(b.mean))
	case b.Left > b.Failed:
		return fmt.Sprintf("%d of these %d calls got no answer", b.Failed+b.Left, b.Count)
	}
	return fmt.Sprintf("%d of these %d calls failed", b.Failed+b.Left, b.Count)
}

// distant says whether the calls are slow, and go to another region.
func (c *chains) distant(b blame) bool {
	there, member := c.in.Members[b.busiest()]
	return member && b.slower() && (b.evidence != byFailures || b.Left > b.Failed) && there.Region != c.in.Members[c.in.Self].Region
}

// drillAway returns the drill that has driven the calls from their usual cluster, if one has. The port's own diagnosis
// names it only while tries still fail there.
func (c *chains) drillAway(b blame) *drillState {
	for _, name := range slices.Sorted(maps.Keys(c.drills)) {
		if d := c.drills[name]; b.usualCluster != "" && b.destination() != b.usualCluster && d.hits(c.in, b.name.Port.Service, b.usualCluster) {
			return d
		}
	}
	return nil
}

// awayText says why calls have left a cluster; empty if they have not.
func (c *chains) awayText(b blame, callee string, from federation.ClusterName) string {
	for _, candidate := range c.in.Decisions[b.name.Port].Candidates {
		why := map[routing.Reason]string{
			routing.ReasonNoReadyEndpoints: "has no ready pod", routing.ReasonDrained: "is drained", routing.ReasonHeld: "waits for a manual failback",
			routing.ReasonDegraded: "is degraded", routing.ReasonPathDead: "cannot be reached",
		}[candidate.Reason]
		if candidate.Cluster == from && why != "" {
			return fmt.Sprintf("%s %s in %s", callee, why, from)
		}
	}
	return ""
}
