package reconcile

import (
	"cmp"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/internal/destination"
	"github.com/causeway-mesh/causeway/federation/routing"
	"github.com/causeway-mesh/causeway/federation/table"
)

const (
	// gatewaysTimeout is how long a destination check waits for the gateways' results.
	gatewaysTimeout = 3 * time.Second
	// failureKept and passKept are how long failed and passed checks stay in this member's report. A pass stays longer while the port has a
	// failed finding, because judging that failure depends on the pass.
	failureKept, passKept = 15 * time.Minute, time.Minute
)

// looks runs the checks of this cluster's pods that members request before they move traffic.
type looks struct {
	asked map[string]*askedLook
	found map[federation.ServicePort]ownFinding
}

type askedLook struct {
	checks   []federation.OrderedCheck
	began    time.Duration
	answered bool
}

type ownFinding struct {
	federation.Finding
	pods  federation.PodSample
	since time.Duration
}

// update returns gateway orders for the unfinished destination checks, and the IDs of the finished ones.
func (l *looks) update(r *round, served map[federation.ServicePort]routing.Served) (orders []federation.Order, answered []string) {
	was := l.asked
	l.asked = map[string]*askedLook{}
	for _, look := range looksAt(r) {
		one := was[look.ID]
		if one == nil {
			one = &askedLook{checks: ownChecks(r, look.Ports), began: r.now}
		}
		l.asked[look.ID], one.answered = one, one.answered || l.collect(r, look.ID, one, served)
		if one.answered {
			answered = append(answered, look.ID)
		} else {
			orders = append(orders, federation.Order{Look: true, Run: look.ID, Checks: one.checks})
		}
	}
	return orders, answered
}

// looksAt returns the destination checks requested of this cluster, sorted by ID. Any member may request one, because any member may
// coordinate a rollout.
func looksAt(r *round) (out []federation.Look) {
	out = slices.Clone(r.Looks)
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
// whether it did. For each port it takes each gateway's worst result, then the best of those, because real calls also
// avoid a gateway that cannot reach the pods.
func (l *looks) collect(r *round, id string, look *askedLook, served map[federation.ServicePort]routing.Served) bool {
	best := map[federation.ServicePort]federation.StandbyCheck{}
	for g := range r.Gateways.reporting(r.now) {
		results := worstResults(g.Report.Looks, id)
		if awaited := g.Report.AnswersLooks && len(look.checks) > 0 && len(results) == 0; awaited && r.now-look.began < gatewaysTimeout {
			return false
		}
		for port, c := range results {
			if c.Sent > 0 && (best[port].Sent == 0 || !c.Fails()) {
				best[port] = c
			}
		}
	}
	if l.found == nil {
		l.found = map[federation.ServicePort]ownFinding{}
	}
	for _, c := range look.checks {
		if delete(l.found, c.Port); best[c.Port].Sent > 0 {
			f := best[c.Port].AsFinding()
			f.Service, f.At = c.Port, r.Wall.UTC()
			l.found[c.Port] = ownFinding{f, destination.Sample(served[c.Port].Endpoints), r.now}
		}
	}
	return true
}

func worstResults(all []table.LookResult, id string) map[federation.ServicePort]federation.StandbyCheck {
	out := map[federation.ServicePort]federation.StandbyCheck{}
	for _, result := range all {
		if result.Look == id {
			out[result.Port] = cmp.Or(out[result.Port], result.Check).Worse(result.Check)
		}
	}
	return out
}

// findings deletes check results that have expired or whose pods were replaced, and returns the rest, newest first.
func (l *looks) findings(r *round, served map[federation.ServicePort]routing.Served) (out []federation.Finding) {
	if len(l.found) == 0 {
		return nil
	}
	evidence := destination.Gather(r.stored.Members, r.stored.Presence, r.stored.DrillRuns)
	for port, f := range l.found {
		expired := r.now-f.since > failureKept
		if f.Failure == "" {
			expired = r.now-f.since > passKept && !evidence.Disputed(port)
		}
		if expired || destination.Replaced(f.pods, destination.Sample(served[port].Endpoints)) {
			delete(l.found, port)
		} else {
			out = append(out, f.Finding)
		}
	}
	slices.SortFunc(out, func(a, b federation.Finding) int {
		return cmp.Or(b.At.Compare(a.At), cmp.Compare(b.Failure, a.Failure), a.Service.Compare(b.Service))
	})
	return out
}

// ownChecks returns the checks to run on those of ports that this cluster exports. It skips a port whose checks would take the total above
// MaxOrderedChecks.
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
			if checks := checksOf(&exports[i], port, written); len(out)+len(checks) <= federation.MaxOrderedChecks {
				out = append(out, checks...)
			}
		}
	}
	return out
}

// checksOf returns a port's health check and the drill checks that its export allows, or else a default probe (an empty request or a dial).
// A service with an active cluster is only dialled, because its standby may rightly fail a check. A service with access rules gets only its
// health check or a dial, because the rules reject other requests that have no caller identity.
func checksOf(e *federation.Export, port federation.ServicePort, written []federation.DrillCheck) (out []federation.OrderedCheck) {
	i := slices.IndexFunc(e.Ports, func(p federation.ExportedPort) bool { return p.Of(e.Service) == port })
	if i < 0 {
		return nil
	}
	probe := federation.OrderedCheck{Port: port, AppProtocol: "tcp"}
	if e.Fence.IsSet() {
		return []federation.OrderedCheck{probe}
	}
	if p := e.Properties; p != nil && p.CheckPort == port.Port {
		out = append(out, federation.OrderedCheck{Port: port, Health: p.Check})
	}
	if e.Audience == nil {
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
	return out[:min(len(out), federation.MaxDrillChecks)]
}

// drilledPods samples this cluster's pods behind the ports that drills measure or have a finding on, those with a failure first.
func drilledPods(r *round, served map[federation.ServicePort]routing.Served) (out []federation.PortPods) {
	priority := map[federation.ServicePort]int{}
	for name := range r.stored.DrillRuns {
		for _, f := range r.stored.DrillRuns[name].Findings {
			if f.Cluster == r.self {
				priority[f.Service] = max(priority[f.Service], min(len(f.Failure), 1))
			}
		}
	}
	for name := range r.stored.Presence {
		for _, reading := range r.stored.Presence[name].Drills {
			priority[reading.Service] = 1
		}
	}
	for port := range priority {
		if pods := destination.Sample(served[port].Endpoints); pods != "" {
			out = append(out, federation.PortPods{Service: port, Pods: pods})
		}
	}
	slices.SortFunc(out, func(a, b federation.PortPods) int {
		return cmp.Or(priority[b.Service]-priority[a.Service], a.Service.Compare(b.Service))
	})
	return out
}
