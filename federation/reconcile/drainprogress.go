package reconcile

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// remainders returns the traffic that this cluster still sees at each drained place, and the highest drain revision covered. The revision
// is 0 while any gateway's counts are missing.
func remainders(r *round, decisions map[federation.ServicePort]routing.Decision, requests table.Requests) (revision uint64, out []federation.DrainRemainder) {
	if len(r.stored.Drains) == 0 {
		return 0, nil
	}
	uses, counted := portUses(r)
	for _, d := range r.stored.Drains {
		covers := func(c federation.ClusterName, port federation.ServicePort) bool {
			return d.Covers(r.stored.Members[c], port.Service)
		}
		pinned, shares, calls, kept, open := leftover{}, leftover{}, leftover{}, leftover{}, leftover{}
		for port := range decisions {
			all := decisions[port].Candidates
			for i := range all {
				shares.add(port, uint32(all[i].Share), all[i].Share > 0 && covers(all[i].Cluster, port))
			}
			pinned.add(port, 1, shares[port] > 0 && !slices.ContainsFunc(all, func(c routing.Candidate) bool { return mayServe(&c) && !covers(c.Cluster, port) }))
		}
		for port := range requests {
			for cluster := range requests[port] {
				calls.add(port, 1, covers(cluster, port))
			}
		}
		for port, use := range uses {
			open.add(port, use.InFlight, covers(r.self, port))
			kept.add(port, open[port], decisions[port].ConnectionDrain == federation.NeverDrain)
		}
		left := cmp.Or(
			pinned.text(func(uint32) string {
				return "may use no other cluster, so it stays: give it one, or drain with --except"
			}),
			kept.text(func(n uint32) string {
				return fmt.Sprintf("has %d open connections, which `connectionDrain: Never` keeps: restart their clients, or drain with --except", n)
			}),
			shares.text(func(n uint32) string { return fmt.Sprintf("sends %d%% of its new calls there", (n+9)/10) }),
			open.text(func(n uint32) string { return fmt.Sprintf("has %d open connections", n) }),
			calls.text(func(uint32) string { return "was called there in the last " + table.UseWindow.String() }))
		if left != "" {
			out = append(out, federation.DrainRemainder{Drain: d.ID, Left: left})
		}
		if counted {
			revision = max(revision, d.Revision)
		}
	}
	return revision, out
}

// mayServe says whether rules let a cluster serve, whatever its health.
func mayServe(c *routing.Candidate) bool {
	return c.Trace[routing.CheckMember] != routing.Out && c.Trace[routing.CheckResidency] != routing.Out && c.Trace[routing.CheckLatency] != routing.Out
}

// leftover is an amount of traffic for each port that has some.
type leftover map[federation.ServicePort]uint32

func (l leftover) add(port federation.ServicePort, n uint32, drained bool) {
	if drained && n > 0 {
		l[port] += n
	}
}

// text describes the port with the largest amount, and counts the others.
func (l leftover) text(describe func(uint32) string) string {
	if len(l) == 0 {
		return ""
	}
	most := slices.MinFunc(slices.Collect(maps.Keys(l)), func(a, b federation.ServicePort) int { return cmp.Or(cmp.Compare(l[b], l[a]), a.Compare(b)) })
	if len(l) == 1 {
		return fmt.Sprintf("%s %s", most, describe(l[most]))
	}
	return fmt.Sprintf("%s %s (one of %d ports)", most, describe(l[most]), len(l))
}
