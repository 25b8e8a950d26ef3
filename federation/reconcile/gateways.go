package reconcile

import (
	"cmp"
	"iter"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/table"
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
