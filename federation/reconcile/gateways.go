package reconcile

import (
	"cmp"
	"iter"
	"maps"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// ReportMaxAge is how old a connected gateway's report may be to count as evidence. Reports come
// every second; a gateway that hangs keeps its stream for some seconds more.
const ReportMaxAge = 5 * time.Second

// Gateway is one of this cluster's gateway replicas, as the route feed shows it.
type Gateway struct {
	Report    table.GatewayReport
	Connected bool
	// Heard is when its last report came, and Gone when its stream ended.
	Heard, Gone time.Duration
	// Heartbeat is when its last one came; 0 for a version that sends none.
	Heartbeat time.Duration
	// Silent says that its heartbeats have stopped while another gateway's go on.
	Silent bool
	// SilentSince is when it last became so, and Flaps says that this was soon after the time before.
	SilentSince time.Duration
	Flaps       bool
	// Starting says that it is new, and has yet to reach a peer that another gateway reaches.
	Starting bool
	// Started is when that began, and Lagged when a report last lacked such a peer.
	Started, Lagged time.Duration
}

// inUse says that it has started, is heard, and is not stopping.
func (g Gateway) inUse() bool { return g.Connected && !g.Silent && !g.Starting && !g.Report.Draining }

// Gateways are this cluster's, by instance.
type Gateways map[string]Gateway

// connected are the last reports of the gateways whose streams are open.
func (all Gateways) connected() iter.Seq[table.GatewayReport] {
	return func(yield func(table.GatewayReport) bool) {
		for _, g := range all {
			if g.Connected && !yield(g.Report) {
				return
			}
		}
	}
}

// reporting are the connected gateways whose reports are recent.
func (all Gateways) reporting(now time.Duration) iter.Seq[Gateway] {
	return func(yield func(Gateway) bool) {
		for _, g := range all {
			if g.Connected && now-g.Heard <= ReportMaxAge && !yield(g) {
				return
			}
		}
	}
}

// paths are the gateways' paths to each peer, with the age of the report added to their silence.
func (all Gateways) paths(now time.Duration) map[federation.ClusterName][]table.PathReport {
	out := map[federation.ClusterName][]table.PathReport{}
	for g := range all.reporting(now) {
		for _, p := range g.Report.Paths {
			p.Silence += now - g.Heard
			out[p.Cluster] = append(out[p.Cluster], p)
		}
	}
	return out
}

// accepting counts the gateways that take new connections.
func (all Gateways) accepting() (n int) {
	for r := range all.connected() {
		if !r.Draining {
			n++
		}
	}
	return n
}

// unsettled are the shares that an earlier leader left in motion, and their ramps, by the newest table that a gateway holds.
func (all Gateways) unsettled() (table.Unsettled, map[federation.ServicePort]time.Duration) {
	var last table.GatewayReport
	for r := range all.connected() {
		if at := r.Applied; at.Epoch > last.Applied.Epoch || at.Epoch == last.Applied.Epoch && at.Sequence > last.Applied.Sequence {
			last = r
		}
	}
	return last.Unsettled, last.Ramps
}

// views lists the gateways by instance.
func (all Gateways) views(spec *Spec, now time.Duration) []GatewayView {
	var out []GatewayView
	isolated := all.isolated(now)
	for name, g := range all {
		v := GatewayView{GatewayReport: g.Report, Connected: g.Connected, Silent: g.Silent, Starting: g.Starting && g.Connected, Isolated: isolated[name], Age: now - g.Heard}
		v.Advertise = spec.GatewayAddress(g.Report)
		if !g.Connected {
			v.Gone = max(1, now-g.Gone)
		}
		out = append(out, v)
	}
	slices.SortFunc(out, func(a, b GatewayView) int { return cmp.Compare(a.Instance, b.Instance) })
	return out
}

// applied says whether there are gateways and all have applied a table, and when the last of them reported.
func (all Gateways) applied(version table.Version, now time.Duration) (at time.Duration, ok bool) {
	for g := range all.reporting(now) {
		if !g.Report.Applied.Follows(version) {
			return 0, false
		}
		at, ok = max(at, g.Heard), true
	}
	return at, ok
}

// noCallers says that no peer has a connection to any gateway of this cluster. That takes a report from
// every registered gateway: one that a new leader has not heard yet, or that does not tell, may have callers.
func (all Gateways) noCallers(registered []federation.GatewayAddress) bool {
	for _, a := range registered {
		if !all[a.Instance].Connected {
			return false
		}
	}
	none := false
	for r := range all.connected() {
		if none = r.Callers != nil && len(r.Callers) == 0; !none {
			return false
		}
	}
	return none
}

// isolationMargin is how long after a gateway's last answer from any peer another gateway must have had one.
// Gateways find a dead peer at different times, and it is no fault of the first to notice.
const isolationMargin = 1500 * time.Millisecond

// isolated names the gateways that reach no peer while another one, which takes clients, does.
func (all Gateways) isolated(now time.Duration) map[string]bool {
	cutOff := map[string]time.Duration{} // since when
	var reached time.Duration            // when a gateway that takes clients last had an answer
	relieved := false
	for g := range all.reporting(now) {
		if since, is := g.cutOff(); is {
			cutOff[g.Report.Instance] = since
		}
		for _, p := range g.Report.Paths {
			if at := g.Heard - p.Silence; p.State == table.PathUp && !g.Silent && !g.Report.Draining && (!relieved || at > reached) {
				reached, relieved = at, true
			}
		}
	}
	out := map[string]bool{}
	for instance, since := range cutOff {
		out[instance] = relieved && reached-since > isolationMargin
	}
	return out
}

// relays lists, for each peer that our gateways reach through others, those others, the nearest first. The order of the
// last round stays while they are the same, so that jitter decides nothing anew.
func (all Gateways) relays(last map[federation.ClusterName][]federation.ClusterName, now time.Duration) map[federation.ClusterName][]federation.ClusterName {
	nearest := map[federation.ClusterName]map[federation.ClusterName]time.Duration{}
	for g := range all.reporting(now) {
		for _, p := range g.Report.Relayed {
			if nearest[p.Cluster] == nil {
				nearest[p.Cluster] = map[federation.ClusterName]time.Duration{}
			}
			if rtt, known := nearest[p.Cluster][p.Via]; !known || p.RTT < rtt {
				nearest[p.Cluster][p.Via] = p.RTT
			}
		}
	}
	out := make(map[federation.ClusterName][]federation.ClusterName, len(nearest))
	for peer, rtts := range nearest {
		gone := func(via federation.ClusterName) bool { _, up := rtts[via]; return !up }
		if out[peer] = last[peer]; len(out[peer]) != len(rtts) || slices.ContainsFunc(out[peer], gone) {
			out[peer] = slices.SortedFunc(maps.Keys(rtts), func(a, b federation.ClusterName) int { return cmp.Or(cmp.Compare(rtts[a], rtts[b]), cmp.Compare(a, b)) })
		}
	}
	return out
}

// cutOff says whether some of the gateway's paths are down and none is up, and when it last had an answer.
func (g Gateway) cutOff() (since time.Duration, is bool) {
	for _, p := range g.Report.Paths {
		if p.State == table.PathUp {
			return 0, false
		}
		if at := g.Heard - p.Silence; p.State == table.PathDown && (!is || at > since) {
			since, is = at, true
		}
	}
	return since, is
}
