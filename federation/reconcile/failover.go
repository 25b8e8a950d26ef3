package reconcile

import (
	"cmp"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// Failover is one move of an imported port's traffic, as the operator decided it.
type Failover struct {
	Port     federation.ServicePort
	From, To federation.ClusterName
	// Cause is the verdict on the cluster that was left, or routing's reason, or Preferred when a
	// better cluster has become available.
	Cause string
}

// causePreferred: the previous cluster is still healthy.
const causePreferred = "Preferred"

// failovers remembers where each port's traffic went. The zero value remembers nothing.
type failovers struct {
	winners map[federation.ServicePort]federation.ClusterName
	changes uint64 // the router's, as of the last look
}

// look notes decisions if there are others since the last look: changes is the router's count.
func (f *failovers) look(decisions map[federation.ServicePort]routing.Decision, changes uint64) []Failover {
	if changes == f.changes && changes > 0 {
		return nil
	}
	f.changes = changes
	return f.note(decisions)
}

// note compares decisions with the last ones. A port's first winner is no failover,
// nor is having none.
func (f *failovers) note(decisions map[federation.ServicePort]routing.Decision) []Failover {
	var out []Failover
	next := make(map[federation.ServicePort]federation.ClusterName, len(decisions))
	for port, d := range decisions {
		from := f.winners[port]
		w, ok := d.Winner()
		if !ok {
			next[port] = from // the next winner takes over from the last one
			continue
		}
		next[port] = w.Cluster
		if from != "" && from != w.Cluster {
			out = append(out, Failover{port, from, w.Cluster, whyLeft(d, from)})
		}
	}
	if decisions != nil {
		f.winners = next
	}
	slices.SortFunc(out, func(a, b Failover) int { return cmp.Compare(a.Port.String(), b.Port.String()) })
	return out
}

func whyLeft(d routing.Decision, from federation.ClusterName) string {
	for _, c := range d.Candidates {
		switch {
		case c.Cluster != from:
		case c.Verdict.Kind.Dead() || c.Verdict.Kind == federation.Draining:
			return string(c.Verdict.Kind)
		case !c.In || c.LastResort && c.Reason != "" || c.Reason == routing.ReasonDegraded:
			return string(c.Reason)
		case c.Behind:
			return string(routing.ReasonFollowing)
		default:
			return causePreferred
		}
	}
	return string(routing.ReasonWithdrawn)
}
