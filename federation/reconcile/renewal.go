package reconcile

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/destination"
)

// requested returns the looks that this cluster asks for.
func (l *looks) requested(r *round) []federation.Look {
	if len(l.renewal.Ports) == 0 {
		return r.Looks
	}
	return append(slices.Clip(r.Looks), l.renewal)
}

// renew asks for a look at the ports whose evidence is outdated: once after their tested pods have been replaced, and again and
// again while a check fails.
func (l *looks) renew(r *round, served map[federation.ServicePort]table.Served) {
	if len(l.renewal.Ports) > 0 && r.now-l.renewedAt < federation.LookTimeout {
		return
	}
	look := federation.Look{ID: fmt.Sprint(r.self, "/", r.Epoch, "/", r.now.Milliseconds()), Clusters: []federation.ClusterName{r.self}}
	maps.DeleteFunc(l.renewed, func(port federation.ServicePort, _ federation.PodSample) bool {
		return len(r.stored.Exports[port.Service]) == 0
	})
	tested := l.testedWith(r)
	for _, port := range slices.SortedFunc(maps.Keys(tested), federation.ServicePort.Compare) {
		pods, found := destination.Sample(served[port].Endpoints), l.found[port]
		switch {
		case len(look.Ports) == federation.MaxLookPorts:
		case destination.MayBeReplaced(tested[port], pods):
			if l.renewed == nil {
				l.renewed = map[federation.ServicePort]federation.PodSample{}
			}
			look.Ports, l.renewed[port] = append(look.Ports, port), pods
			for _, e := range r.stored.Exports[port.Service] { // a failure counts only if another cluster passes
				look.Clusters = append(look.Clusters, e.Cluster)
			}
		case found.failed() && r.now-found.since >= lookKept:
			look.Ports = append(look.Ports, port)
		}
	}
	look.Clusters = slices.Compact(slices.Sorted(slices.Values(look.Clusters)))
	l.renewal, l.renewedAt = look, r.now
}

// testedWith has, for each port that a drill has a finding on or a look has failed, the pods that were tested last.
func (l *looks) testedWith(r *round) map[federation.ServicePort]federation.PodSample {
	newest := map[federation.ServicePort]federation.Finding{}
	for _, name := range slices.Sorted(maps.Keys(r.stored.DrillRuns)) {
		for _, f := range r.stored.DrillRuns[name].Findings {
			if f.Cluster == r.self && !f.At.Before(newest[f.Service].At) {
				newest[f.Service] = f
			}
		}
	}
	out := map[federation.ServicePort]federation.PodSample{}
	for port := range newest {
		out[port] = cmp.Or(l.renewed[port], newest[port].Pods)
	}
	for port, f := range l.found {
		if f.failed() {
			out[port] = f.pods
		}
	}
	return out
}

// testedPods samples this cluster's pods behind the ports that drills measure, or that drills or callers have a finding on. Those with a
// failure come first.
func testedPods(r *round, served map[federation.ServicePort]table.Served) (out []federation.PortPods) {
	priority := map[federation.ServicePort]int{}
	note := func(all []federation.Finding) {
		for _, f := range all {
			if f.Cluster == r.self {
				priority[f.Service] = max(priority[f.Service], min(len(f.Failure), 1))
			}
		}
	}
	for name := range r.stored.DrillRuns {
		note(r.stored.DrillRuns[name].Findings)
	}
	for name := range r.stored.Presence {
		note(r.stored.Presence[name].Moves.Calls)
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
