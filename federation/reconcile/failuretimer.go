package reconcile

import (
	"maps"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// watchEvery is how often the ports without manual failback are looked at. They may get it in the middle of an outage.
const watchEvery = 2 * time.Second

// failureTimer finds the clusters that have served a port, and have then failed for its HoldAfter while another served.
type failureTimer struct {
	ports map[federation.ServicePort]*portServers
	// recalled lists the clusters that an earlier leader has seen serve each service, and unserved the ports that they had
	// not served. The next update takes both in.
	recalled map[federation.ServiceName][]federation.ClusterName
	unserved map[federation.ClusterName][]federation.ServicePort
	// next is when all ports are looked at again.
	next time.Duration
}

// portServers are the clusters whose failure would cause a failover of one port.
type portServers struct {
	// since is when each began to fail, or 0. It moves forward while no other cluster serves.
	since   map[federation.ClusterName]time.Duration
	updated time.Duration
}

// failure is a cluster that fails a service with manual failback, and is not held.
type failure struct {
	cause string
	// waits says why no hold is due; empty if one is.
	waits explain.UnheldReason
}

func (t *failureTimer) recall(record *federation.HoldRecord) {
	t.recalled, t.unserved, t.next = map[federation.ServiceName][]federation.ClusterName{}, record.Unserved, 0
	for cluster, names := range record.Serving {
		for _, name := range names {
			if service, err := federation.ParseServiceName(name); err == nil {
				t.recalled[service] = append(t.recalled[service], cluster)
			}
		}
	}
}

// record fills in what the next leader must know of the ports with manual failback.
func (t *failureTimer) record(into *federation.HoldRecord, decisions map[federation.ServicePort]routing.Decision) {
	var manual []federation.ServicePort
	serving := map[federation.ServiceName][]federation.ClusterName{}
	maps.Copy(serving, t.recalled)
	for port, s := range t.ports {
		if decisions[port].HoldAfter > 0 {
			manual, serving[port.Service] = append(manual, port), slices.AppendSeq(slices.Clip(serving[port.Service]), maps.Keys(s.since))
		}
	}
	for _, service := range slices.SortedFunc(maps.Keys(serving), federation.ServiceName.Compare) {
		serving[service] = slices.Compact(slices.Sorted(slices.Values(serving[service])))
		for _, cluster := range serving[service] {
			into.Serving = appendAt(into.Serving, cluster, service.String())
		}
	}
	slices.SortFunc(manual, federation.ServicePort.Compare)
	for _, port := range manual {
		for _, cluster := range serving[port.Service] {
			if _, served := t.ports[port].since[cluster]; !served {
				into.Unserved = appendAt(into.Unserved, cluster, port)
			}
		}
	}
}

func appendAt[V string | federation.ServicePort](lists map[federation.ClusterName][]V, cluster federation.ClusterName, v V) map[federation.ClusterName][]V {
	if lists == nil {
		lists = map[federation.ClusterName][]V{}
	}
	lists[cluster] = append(lists[cluster], v)
	return lists
}

// update returns the failures of services with manual failback. manual says whether there is any such service.
func (t *failureTimer) update(r *round, g *degradations, paths map[federation.ClusterName][]table.PathReport, manual bool) map[exporterOf]failure {
	all := r.now >= t.next
	if r.Local.Egress == nil || !all && !manual { // without Egress no import is decided yet
		return nil
	}
	if t.ports == nil {
		t.ports = map[federation.ServicePort]*portServers{}
	}
	found, faults := map[exporterOf]failure{}, faultFinder{r, &g.evidence, paths}
	for port, d := range g.decisions {
		if all || d.HoldAfter > 0 {
			t.serversOf(port, r.now).update(&d, faults, found)
		}
	}
	if all {
		maps.DeleteFunc(t.ports, func(_ federation.ServicePort, s *portServers) bool { return s.updated != r.now })
		t.recalled, t.unserved, t.next = nil, nil, r.now+watchEvery
	}
	return found
}

func (t *failureTimer) serversOf(port federation.ServicePort, now time.Duration) *portServers {
	s := t.ports[port]
	if s == nil {
		s = &portServers{since: map[federation.ClusterName]time.Duration{}, updated: now}
		t.ports[port] = s
	}
	for _, cluster := range t.recalled[port.Service] {
		if _, known := s.since[cluster]; !known && !slices.Contains(t.unserved[cluster], port) {
			s.since[cluster] = 0
		}
	}
	return s
}

// update adds the port's failures to found, where the one that is nearest to a hold stands for its service.
func (s *portServers) update(d *routing.Decision, faults faultFinder, found map[exporterOf]failure) {
	nearness := []explain.UnheldReason{explain.UnheldNeverServed, explain.UnheldPending, ""}
	candidates := slices.Concat(d.Candidates, s.departed(d, faults.round))
	for i := range candidates {
		c := &candidates[i]
		at, f := exporterOf{d.Port.Service, c.Cluster}, s.time(d, c, faults)
		if was, known := found[at]; f.cause != "" && d.HoldAfter > 0 && (!known || slices.Index(nearness, f.waits) > slices.Index(nearness, was.waits)) {
			found[at] = f
		}
	}
	s.updated = faults.now
}

// departed returns a withdrawn candidate for each server that no longer exports the service, since its export may come back
// with stale data. It forgets the servers that are drained, have left the federation, or have dropped only this port.
func (s *portServers) departed(d *routing.Decision, r *round) (out []routing.Candidate) {
	for cluster := range s.since {
		if slices.ContainsFunc(d.Candidates, func(c routing.Candidate) bool { return c.Cluster == cluster }) {
			continue
		}
		m, member := r.stored.Members[cluster]
		drained := slices.ContainsFunc(r.stored.Drains, func(drain federation.Drain) bool { return drain.Covers(m, d.Port.Service) })
		if !member || drained || exportedBy(r.stored.Exports[d.Port.Service], cluster) {
			delete(s.since, cluster)
		} else {
			out = append(out, routing.Candidate{Cluster: cluster, Reason: routing.ReasonWithdrawn})
		}
	}
	return out
}

func exportedBy(exports []federation.Export, cluster federation.ClusterName) bool {
	return slices.ContainsFunc(exports, func(e federation.Export) bool { return e.Cluster == cluster })
}

// time follows one candidate, and returns its failure, if any.
func (s *portServers) time(d *routing.Decision, c *routing.Candidate, faults faultFinder) failure {
	since, served := s.since[c.Cluster]
	if since == 0 && !inService(c, served, faults.stored.Exports[d.Port.Service]) {
		if delete(s.since, c.Cluster); d.HoldAfter == 0 || c.Held || isDrained(*c) || !c.Impaired() {
			return failure{}
		}
		cause, _ := faults.of(d, c)
		return failure{cause, explain.UnheldNeverServed}
	}
	cause, seen := faults.of(d, c)
	replaced := cause != "" && takenOver(d, c.Cluster)
	switch {
	case cause == "":
		since = 0
	case since == 0:
		since = max(faults.now, 1)
	case !replaced:
		since += faults.now - s.updated
	}
	if s.since[c.Cluster] = since; replaced && seen-since >= d.HoldAfter {
		return failure{cause: cause}
	}
	return failure{cause, explain.UnheldPending}
}

// inService reports whether a cluster counts as serving a port, and so can be held if it fails. That starts when it has a traffic
// share and is known to work, and ends when traffic leaves it for a reason other than failure or following a dependency.
func inService(c *routing.Candidate, was bool, exports []federation.Export) bool {
	healthy := c.Reason == routing.ReasonHealthy
	switch {
	case c.Held:
		return was || c.Ready > 0
	case isDrained(*c), !c.In && !c.Impaired() && c.Reason != routing.ReasonWithdrawn:
		return false
	case healthy && (c.Share > 0 || c.Yields):
		checked := slices.ContainsFunc(exports, func(e federation.Export) bool {
			return e.Cluster == c.Cluster && e.Properties != nil && e.Properties.CheckPort != 0
		})
		return was || !checked || c.Failing.Known && !routing.FailsCheck(c.Failing)
	case healthy && c.Want == 0 && c.Ready == c.Total:
		return false
	}
	return was
}

// takenOver reports whether a working cluster other than from can keep the traffic. Held and drained clusters do not count, because holding
// from as well would make them all equal last resorts.
func takenOver(d *routing.Decision, from federation.ClusterName) bool {
	return slices.ContainsFunc(d.Candidates, func(c routing.Candidate) bool {
		lastResort := c.Held || c.Left || c.Drain != federation.PolicyID{}
		return c.Cluster != from && c.Rank().Works() && !lastResort
	})
}
