package reconcile

import (
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// maxFailoverEvents bounds View.Failovers, and maxEventPorts the ports that one of them lists.
const maxFailoverEvents, maxEventPorts = 128, 1000

// FailoverEvent is the move of one or more imported ports from one cluster to another, in one round
// and for one cause.
type FailoverEvent struct {
	// ID counts this operator's events from 1.
	ID uint64
	// At is the wall clock when the move was decided.
	At       time.Time
	From, To federation.ClusterName
	// Cause is as in Failover.
	Cause string
	// Ports are the first 1,000 by name of the Count ports that moved.
	Ports []federation.ServicePort
	Count int
	// Drill and Run name the drill whose fault has caused the move; they are empty for a real one.
	Drill, Run string
	// Recovery is the time from the failure until every gateway had applied the new routes. The failure is
	// dated to From's last answer to a gateway or, with NoReadyEndpoints, to the arrival of that news.
	// It is 0 while Recovering, for a move without an outage, and if the leader stepped down meanwhile.
	// The recovery time of a drill is not this one, but what its probes have measured.
	Recovery   time.Duration
	Recovering bool
}

// OutageCauses lists the causes of failovers that have a recovery time.
func OutageCauses() []string {
	return []string{string(federation.LinkDown), string(federation.GatewayDown), string(federation.ClusterDown), string(routing.ReasonNoReadyEndpoints)}
}

// recoveries keeps the latest failovers, and times them. The zero value has none.
type recoveries struct {
	// events is replaced, never written to: Views share it.
	events  []FailoverEvent
	pending []pendingRecovery
	lastID  uint64
}

// pendingRecovery is a failover whose routes some gateway lacks.
type pendingRecovery struct {
	event           FailoverEvent
	failed, decided time.Duration
	table           table.Version
}

// update adds the round's moves, which are in the table of that version, and returns the events whose
// recovery has just ended.
func (h *recoveries) update(r *round, moves []Failover, version table.Version, paths map[federation.ClusterName][]table.PathReport) (recovered []FailoverEvent) {
	if r.Epoch != 0 && version.Epoch == r.Epoch && len(moves) > 0 { // only published moves happen
		h.add(r, moves, version, paths)
	}
	h.pending = slices.DeleteFunc(h.pending, func(p pendingRecovery) bool {
		at, applied := r.Gateways.applied(p.table, r.now)
		switch {
		case p.table.Epoch != r.Epoch:
		case applied:
			p.event.Recovery = max(max(at, p.decided)-p.failed, time.Millisecond)
		default:
			return false
		}
		p.event.Recovering = false
		h.replace(p.event)
		if p.event.Recovery > 0 {
			recovered = append(recovered, p.event)
		}
		return true
	})
	return recovered
}

func (h *recoveries) add(r *round, moves []Failover, version table.Version, paths map[federation.ClusterName][]table.PathReport) {
	events := group(r, moves)
	for i := range events {
		e := &events[i]
		h.lastID++
		e.ID, e.At = h.lastID, r.Wall
		if e.Recovering = slices.Contains(OutageCauses(), e.Cause); !e.Recovering {
			continue
		}
		p := pendingRecovery{event: *e, failed: r.now, decided: r.now, table: version}
		if e.Cause != string(routing.ReasonNoReadyEndpoints) {
			p.failed -= leastSilence(paths[e.From])
		}
		h.pending = append(h.pending, p)
	}
	h.events = newest(slices.Concat(h.events, events), maxFailoverEvents)
	h.pending = newest(h.pending, maxPendingRecoveries)
}

// maxPendingRecoveries bounds the failovers that wait for gateways, of which there may be none for long.
const maxPendingRecoveries = 4096

func newest[T any](all []T, most int) []T { return slices.Delete(all, 0, max(0, len(all)-most)) }

func (h *recoveries) replace(e FailoverEvent) {
	if i := slices.IndexFunc(h.events, func(held FailoverEvent) bool { return held.ID == e.ID }); i >= 0 {
		h.events = slices.Clone(h.events)
		h.events[i] = e
	}
}

// group makes one event of the moves that have the same ends and the same cause.
func group(r *round, moves []Failover) (events []FailoverEvent) {
	type key struct {
		from, to     federation.ClusterName
		cause, drill string
	}
	index := map[key]int{}
	for _, m := range moves {
		k := key{m.From, m.To, m.Cause, drillBehind(r, m)}
		if _, known := index[k]; !known {
			index[k] = len(events)
			events = append(events, FailoverEvent{From: m.From, To: m.To, Cause: m.Cause, Drill: k.drill, Run: r.stored.DrillRuns[k.drill].Run})
		}
		e := &events[index[k]]
		if e.Count++; e.Count <= maxEventPorts {
			e.Ports = append(e.Ports, m.Port)
		}
	}
	return events
}

// drillBehind names a drill whose fault lies on this cluster, on the one that the move has left, or between the two.
func drillBehind(r *round, m Failover) string {
	for name, run := range r.stored.DrillRuns {
		t := run.DrillSpec.Target
		if run.Phase != federation.DrillInjected && run.Phase != federation.DrillRestoring || t.ControlPlane != "" {
			continue
		}
		if t.Service != (federation.ServiceName{}) && t.Service != m.Port.Service {
			continue
		}
		between := t.From == r.self && t.To == m.From || t.From == m.From && t.To == r.self
		if between || t.Hits(r.stored.Members[m.From]) || t.Hits(r.stored.Members[r.self]) {
			return name
		}
	}
	return ""
}

// leastSilence is how long ago any of the paths had its last sign of life.
func leastSilence(paths []table.PathReport) (least time.Duration) {
	for i, p := range paths {
		if i == 0 || p.Silence < least {
			least = p.Silence
		}
	}
	return least
}

// Recovering says whether a failover waits for gateways to apply its routes.
func (o *Observations) Recovering() bool {
	return slices.ContainsFunc(o.Failovers, func(e FailoverEvent) bool { return e.Recovering })
}
