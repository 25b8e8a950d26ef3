package fence

import (
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// Expiry is how long after its last possible renewal a lease has ended for certain. It allows for clocks
// that differ by 0.1 %, and for the time that a gateway needs to end its connections.
func Expiry(lease time.Duration) time.Duration { return lease + lease/1000 + 500*time.Millisecond }

// Inputs are what one step on one service decides from. Times are on the caller's monotonic clock.
type Inputs struct {
	Self federation.ClusterName
	// Active and Exports are of one revision of the policy store.
	Active  federation.Active
	Exports []federation.Export
	// Synced says that they were read in this leader term, and not saved by an earlier one.
	Synced bool
	// WatchedSince is when the present connection to the store began.
	WatchedSince time.Duration
	// Applied says that no gateway of ours follows a table from before the last change of Output.Lease.
	Applied bool
	// Lifted says that a person has lifted the fence.
	Lifted bool
}

// Output is what an exporter does about one service.
type Output struct {
	// Fenced is false where the service is served without a lease.
	Fenced bool
	// Lease is that of our gateways; 0 closes the service.
	Lease time.Duration
	// Statement is what our export has to say.
	Statement federation.Fence
}

// Exporter is what a leader remembers of one service. The zero value is that of a new leader.
type Exporter struct {
	// claim is our last term in the store, first read at claimed.
	claim   uint64
	claimed time.Duration
	// closing is set from asking for FenceClosed until reading it: that write may be on its way.
	closing bool
	// displaced is set from when another cluster is named until we open again: it may have claimed, and gone.
	displaced bool
	// lease is the policy's, unchanged since leaseSince.
	lease, leaseSince time.Duration
	// rivals had a lease at the last step. notBefore is when those end whose exports have gone since.
	rivals    []rival
	notBefore time.Duration
}

// Step decides. It is also called where we do not export the service, to see other exporters go.
func (e *Exporter) Step(in Inputs, now time.Duration) Output {
	s := survey(in.Self, in.Exports)
	e.observe(&in, &s, now)
	switch {
	case !s.exports:
		return Output{}
	case e.closing:
		return Output{Fenced: true, Statement: closed(s.own)}
	case s.promotion > in.Active.Promotion && (in.Active.IsSet() || !in.Lifted) && !s.holds(&in):
		return Output{Fenced: true, Statement: s.own} // the policy is lost, or an older one has come back
	case !in.Active.IsSet():
		return lift(&in, &s)
	}
	out := Output{Fenced: true, Statement: s.own}
	if in.Active.Cluster == in.Self {
		out.Statement, out.Lease = e.advance(&in, &s, now)
	} else if s.own.State != federation.FenceClosed && !s.leads() && in.Applied && in.Synced {
		e.closing, out.Statement = true, closed(s.own)
	}
	if in.Active.Paused {
		out.Lease = 0
	}
	if out.Statement.IsSet() {
		out.Statement.Promotion = max(s.own.Promotion, in.Active.Promotion)
	}
	if !in.Synced || !s.own.IsSet() && !in.Applied { // any statement lets the others count on our lease
		out.Statement = s.own
	}
	return out
}

func (e *Exporter) observe(in *Inputs, s *statements, now time.Duration) {
	if e.claim != s.own.Term || !in.Synced {
		e.claim, e.claimed = s.own.Term, now
	}
	if e.lease != in.Active.Lease || !in.Synced {
		e.lease, e.leaseSince = in.Active.Lease, now
	}
	e.displaced = e.displaced || in.Synced && in.Active.IsSet() && in.Active.Cluster != in.Self && s.own.IsSet()
	e.closing = e.closing && s.exports && s.own.State != federation.FenceClosed
	for _, r := range e.rivals {
		if _, exports := statementOf(r.cluster, in.Exports); !exports {
			e.notBefore = max(e.notBefore, now+Expiry(r.lease))
		}
	}
	e.rivals = s.rivals
}

func closed(own federation.Fence) federation.Fence {
	return federation.Fence{State: federation.FenceClosed, Term: own.Term, LastHeld: own.LastHeld, Promotion: own.Promotion}
}

// lift takes our statement back. Until the store has that, the others may count on it, so it binds us.
func lift(in *Inputs, s *statements) Output {
	out := Output{Fenced: s.own.IsSet(), Statement: s.own}
	if s.open() {
		out.Lease = s.own.Lease
	}
	if in.Synced {
		out.Statement = federation.Fence{}
	}
	return out
}

// advance is the step of the active cluster.
func (e *Exporter) advance(in *Inputs, s *statements, now time.Duration) (next federation.Fence, lease time.Duration) {
	next = s.own
	if next.Lease < e.lease || now-e.leaseSince > Expiry(next.Lease) { // a longer lease must run out first
		next.Lease = e.lease
	}
	switch {
	case !s.own.IsSet() && s.highest == 0 && now >= e.notBefore:
		return federation.Fence{State: federation.FenceHeld, Term: 1, LastHeld: 1, Lease: e.lease}, e.lease
	case s.own.State == federation.FenceClosed || !s.leads():
		next.State, next.Term = federation.FenceClaimed, max(s.own.Term, s.highest)+1
		return next, 0
	case (s.own.State == federation.FenceClaimed || e.displaced) && !e.othersClosed(in, s, now):
		return next, 0
	}
	e.displaced = false
	next.State, next.LastHeld = federation.FenceHeld, next.Term
	return next, min(e.lease, s.own.Lease)
}

func (e *Exporter) othersClosed(in *Inputs, s *statements, now time.Duration) bool {
	for _, r := range s.rivals {
		if now-e.claimed < Expiry(r.lease) {
			return false
		}
	}
	// An exporter with a lease may have gone while we were not watching.
	watched := now - min(in.WatchedSince, e.claimed)
	return in.Synced && len(s.unfenced) == 0 && now >= e.notBefore && watched >= Expiry(e.lease)
}
