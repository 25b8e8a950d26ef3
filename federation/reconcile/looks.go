package reconcile

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/destination"
)

const (
	// gatewaysTimeout is how long a destination check waits for the gateways' results.
	gatewaysTimeout = 4 * time.Second
	// lookKept is how long a result counts. A failed check is then repeated. A pass is dropped, unless the port has a failed
	// finding, because judging that failure depends on the pass.
	lookKept = time.Minute
)

// looks runs the checks of this cluster's pods that members request before they move traffic.
type looks struct {
	asked map[string]*askedLook
	found map[federation.ServicePort]ownFindings
	// renewal is the look that this cluster has requested by itself, at renewedAt. renewed has the pods that such looks were for.
	renewal   federation.Look
	renewedAt time.Duration
	renewed   map[federation.ServicePort]federation.PodSample
}

type askedLook struct {
	checks   []federation.OrderedCheck
	orders   []federation.Order
	began    time.Duration
	answered bool
	// repeated says that this cluster has requested it by itself, and no move waits for it.
	repeated bool
	// known is the evidence from when the look began.
	known destination.Evidence
}

// ownFindings are the results of the latest look at a port: one for each failed check, or else one pass.
type ownFindings struct {
	all   []federation.Finding
	pods  federation.PodSample
	since time.Duration
}

func (f ownFindings) failed() bool { return len(f.all) > 0 && f.all[0].Failure != "" }

// update returns gateway orders for the unfinished destination checks, and the IDs of the finished ones.
func (l *looks) update(r *round, served map[federation.ServicePort]table.Served, policies *policyCache) (orders []federation.Order, answered []string) {
	// While the Lease is in doubt, an answer waits for a renewal, or until the store tells the asker of the loss.
	inDoubt := r.LeaseOverdue && !r.stored.Members[r.self].APIServerLost
	was := l.asked
	l.asked = map[string]*askedLook{}
	for _, look := range looksAt(r, l.requested(r)) {
		one := was[look.ID]
		if one == nil {
			one = &askedLook{checks: ownChecks(r, look.Ports), began: r.now, known: r.evidence(), repeated: look.ID == l.renewal.ID}
			one.orders = lookOrders(look.ID, one.checks)
		}
		l.asked[look.ID], one.answered = one, one.answered || !inDoubt && l.collect(r, one, served, policies)
		if one.answered {
			answered = append(answered, look.ID)
		} else {
			orders = append(orders, one.orders...)
		}
	}
	return orders, answered
}

// lookOrders divides checks among as many orders as they need. There is at least one, which has the ID of the request.
func lookOrders(id string, checks []federation.OrderedCheck) []federation.Order {
	first := min(len(checks), federation.MaxOrderedChecks)
	orders := []federation.Order{{Look: true, Run: id, Checks: checks[:first]}}
	for more := range slices.Chunk(checks[first:], federation.MaxOrderedChecks) {
		orders = append(orders, federation.Order{Look: true, Run: fmt.Sprint(id, "+", len(orders)), Checks: more})
	}
	return orders
}

// looksAt returns the destination checks requested of this cluster, sorted by ID. Any member may request one, because any member may
// coordinate a rollout.
func looksAt(r *round, own []federation.Look) (out []federation.Look) {
	out = slices.Clone(own)
	for name := range r.stored.Presence {
		if name != r.self {
			out = append(out, r.stored.Presence[name].Moves.Looks...)
		}
	}
	out = slices.DeleteFunc(out, func(l federation.Look) bool { return !slices.Contains(l.Clusters, r.self) })
	slices.SortFunc(out, func(a, b federation.Look) int { return cmp.Compare(a.ID, b.ID) })
	return out[:min(len(out), federation.MaxLooks)]
}

// collect records the results of a check once all gateways have reported or gatewaysTimeout has passed, and reports
// whether it did. For each port it takes the gateway with the fewest failed checks, because real calls also avoid a gateway
// that cannot reach the pods.
func (l *looks) collect(r *round, look *askedLook, served map[federation.ServicePort]table.Served, policies *policyCache) bool {
	best := map[federation.ServicePort][]federation.StandbyCheck{}
	for g := range r.Gateways.reporting(r.now) {
		awaited := func(o federation.Order) bool {
			return len(o.Checks) > 0 && !slices.ContainsFunc(g.Report.Looks, func(result table.LookResult) bool { return result.Look == o.Run })
		}
		if slices.ContainsFunc(look.orders, awaited) && r.now-look.began < gatewaysTimeout {
			return false
		}
		for port, checks := range worstResults(g.Report.Looks, look.orders) {
			if checks[0].Sent > 0 && (len(best[port]) == 0 || !checks[0].Fails() || len(checks) < len(best[port])) {
				best[port] = checks
			}
		}
	}
	if l.found == nil {
		l.found = map[federation.ServicePort]ownFindings{}
	}
	// A move may loosen the published rule, and this cluster's copy would still bind it. So all own rules count for a move.
	own := policies.ownRules(r)
	for _, c := range look.checks {
		found, rules := ownFindings{pods: destination.Sample(served[c.Port].Endpoints), since: r.now}, own
		if look.repeated && r.now-l.found[c.Port].since >= lookKept { // that a published rule forbids a cluster is no lasting fault
			rules = policies.unpublished
		}
		results := best[c.Port]
		if why := forbidsSelf(r, rules, c.Port.Service); why != "" {
			results = []federation.StandbyCheck{{Check: "the check of residency", Sent: 2, Failed: 2, Finding: why}}
		}
		for _, result := range results {
			f := result.AsFinding()
			f.Service, f.At, f.After = c.Port, r.Wall.UTC(), look.known.Failures(c.Port, r.self)
			found.all = append(found.all, f)
		}
		if len(found.all) > 0 {
			l.found[c.Port] = found
		} else if found.pods == "" || !l.found[c.Port].failed() { // silence clears no failure
			delete(l.found, c.Port)
		}
	}
	return true
}

// worstResults has for each port the checks that have failed, or else the worst of the others.
func worstResults(all []table.LookResult, orders []federation.Order) map[federation.ServicePort][]federation.StandbyCheck {
	out := map[federation.ServicePort][]federation.StandbyCheck{}
	for _, result := range all {
		switch have := out[result.Port]; {
		case !slices.ContainsFunc(orders, func(o federation.Order) bool { return o.Run == result.Look }):
		case len(have) == 0 || have[0].Fails() && result.Check.Fails():
			out[result.Port] = append(have, result.Check)
		default:
			have[0] = have[0].Worse(result.Check)
		}
	}
	return out
}

// findings deletes check results that have expired or whose pods were replaced, and returns the rest.
func (l *looks) findings(r *round, served map[federation.ServicePort]table.Served) []federation.Finding {
	for port, f := range l.found {
		_, exported := served[port]
		expired := !f.failed() && r.now-f.since > lookKept && !r.evidence().Disputed(port)
		tested := f.all[0]
		if tested.Pods = f.pods; expired || !exported || destination.Outdated(tested, destination.Sample(served[port].Endpoints)) {
			delete(l.found, port)
		}
	}
	return l.results(r)
}

// results are sorted so that a report that is cut short loses the least. Each port's first result comes before any port's second.
// Of the first ones, failures lead, then come the passes that another cluster's failure is compared with, and then the newest.
func (l *looks) results(r *round) []federation.Finding {
	var failed, compared, passed, further []federation.Finding
	for port, f := range l.found {
		switch {
		case f.failed():
			failed, further = append(failed, f.all[0]), append(further, f.all[1:]...)
		case r.evidence().Disputed(port):
			compared = append(compared, f.all[0])
		default:
			passed = append(passed, f.all[0])
		}
	}
	lists := [][]federation.Finding{failed, compared, passed, further}
	for _, list := range lists {
		slices.SortFunc(list, func(a, b federation.Finding) int {
			return cmp.Or(b.At.Compare(a.At), cmp.Compare(b.Failure, a.Failure), a.Service.Compare(b.Service))
		})
	}
	return slices.Concat(lists...)
}

// ownChecks returns the checks to run on those of ports that this cluster exports.
func ownChecks(r *round, ports []federation.ServicePort) (out []federation.OrderedCheck) {
	var written []federation.DrillCheck
	for _, d := range r.stored.Drills {
		if r.Spec.MayAuthor(d.Origin) {
			written = append(written, d.DrillSpec.Checks...)
		}
	}
	for _, port := range ports {
		exports := r.stored.Exports[port.Service]
		if i := slices.IndexFunc(exports, func(e federation.Export) bool { return e.Cluster == r.self }); i >= 0 {
			out = append(out, checksOf(&exports[i], port, written)...)
		}
	}
	return out
}

// checksOf returns a port's health check and the drill checks that its export allows, or else a default probe (an empty request or a dial).
// Two kinds of service get only their health check or a dial: one with an active cluster, because its standby may rightly fail other requests,
// and one with access rules, because the rules reject requests that have no caller identity.
func checksOf(e *federation.Export, port federation.ServicePort, written []federation.DrillCheck) (out []federation.OrderedCheck) {
	i := slices.IndexFunc(e.Ports, func(p federation.ExportedPort) bool { return p.Of(e.Service) == port })
	if i < 0 {
		return nil
	}
	probe := federation.OrderedCheck{Port: port, AppProtocol: "tcp"}
	if p := e.Properties; p != nil && p.CheckPort == port.Port {
		out = append(out, federation.OrderedCheck{Port: port, Health: p.Check})
	}
	if e.Audience == nil && !e.Fence.IsSet() {
		probe.AppProtocol = cmp.Or(e.Ports[i].AppProtocol, probe.AppProtocol)
		for _, request := range allowedRequests(e, port.Port, written) {
			out = append(out, federation.OrderedCheck{Port: port, Request: request, AppProtocol: probe.AppProtocol})
		}
	}
	if len(out) == 0 {
		return []federation.OrderedCheck{probe}
	}
	return out
}

func allowedRequests(e *federation.Export, port uint16, written []federation.DrillCheck) (out []federation.DrillCheck) {
	for _, c := range written {
		if c.Port == 0 && len(e.Ports) == 1 {
			c.Port = port
		}
		if ours := c.Service == e.Service && c.Port == port; ours && e.Consents(c) && !slices.Contains(out, c) {
			out = append(out, c)
		}
	}
	return out
}
