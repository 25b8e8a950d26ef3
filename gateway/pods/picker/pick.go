package picker

import (
	"math/rand/v2"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/pods/endpoint"
)

// closedFor is how long a pod comes last after it has refused a datagram.
const closedFor = time.Second

// Pick is one call's pod. The caller calls Done, once.
type Pick struct {
	Pod *Pod
	// Another says that a retry would find a pod that nothing speaks against. Closed says that all pods refuse datagrams.
	Another, Closed bool
	// Outliers are those among the service's pods.
	Outliers table.Outliers

	watch           *Watch
	service         *service
	call            degraded.Call
	affinity, alone bool
	// plain is a TCP connection, which no timeout would free from a frozen pod. unreached says that Dial has failed.
	plain, unreached bool
	// served, failed and differed are what the pod's failures and statuses have been told of the call.
	served, failed, differed bool
	// session is the key of the call's session, and pinned the pod that its cookie names, if the table has that.
	session uint64
	pinned  *Pod
	// probeTimeout is how long the pod has to react, should this call make it suspect.
	probeTimeout time.Duration
}

// SetZone says where this gateway is; empty is unknown.
func (w *Watch) SetZone(zone federation.Zone) { w.zone.Store(&zone) }

// Pick chooses the pod that r names, or else one of the best rank: a session's or, with affinity, the client's own, and otherwise one
// with little load, of the preferred zone if that has any. avoid are the IDs of pods that have failed the call.
func (w *Watch) Pick(served *table.Served, r endpoint.Request, avoid []uint32) (Pick, error) {
	return w.pickAt(time.Since(epoch), served, r, avoid)
}

func (w *Watch) pickAt(now time.Duration, served *table.Served, r endpoint.Request, avoid []uint32) (Pick, error) {
	s := w.lock(served, now)
	defer s.mu.Unlock()
	p := Pick{Outliers: s.outliers, watch: w, service: s, affinity: served.Affinity && r.Session == 0, alone: len(s.pods) < 2,
		session: r.Session, probeTimeout: probeTimeout}
	if r.Session != 0 {
		s.sessionsUntil = now + forgetAfter
	}
	if served.Affinity || now < s.sessionsUntil {
		p.probeTimeout = affinityProbeTimeout
	}
	switch {
	case r.Pod != "":
		order, err := endpoint.Order(*served, r)
		if err != nil {
			return Pick{}, err
		}
		p.Pod = s.findAddress(order[0])
	case len(s.pods) == 0:
		return Pick{}, endpoint.ErrNone
	case r.Session != 0:
		p.pinned, p.alone = s.withID(r.SessionPod), len(s.listed) < 2
		p.Pod, p.Another = s.pickForSession(r.Session, p.pinned, avoid, now)
	case served.Affinity && r.Client.IsValid():
		p.Pod = s.pickSticky(r, now)
	default:
		var preferred []string
		if zone := w.zone.Load(); zone != nil && len(served.Zones) > 0 {
			preferred = served.DrawZone(*zone, rand.IntN)
		}
		p.Pod, p.Another = s.pickNear(preferred, avoid, now)
	}
	p.Closed = r.Pod == "" && now < p.Pod.closedUntil
	p.begin(now)
	return p, nil
}

// Preferred returns the addresses to which calls would go now: those of the best standing, without the ejected ones if others are left.
func (w *Watch) Preferred(served *table.Served) []string {
	now := time.Since(epoch)
	s := w.lock(served, now)
	defer s.mu.Unlock()
	best := s.best(now)
	ejected := func(address string) bool {
		state := s.findAddress(address).health.State()
		return state == degraded.Held || state == degraded.OnTrial
	}
	if others := slices.DeleteFunc(slices.Clone(best), ejected); len(others) > 0 {
		return others
	}
	return best
}

// begin gives the call to p.Pod. The caller holds the lock.
func (p *Pick) begin(now time.Duration) {
	p.call = p.Pod.health.Begin(now, degraded.Kind{})
	if p.Pod.health.State() == degraded.Trusted {
		p.Pod.failures.general, p.Pod.statuses.general = false, false
	}
	p.excuseLag()
	p.Pod.load++
}

// excuseLag keeps this gateway's own lateness from counting against the pod. The caller holds the lock.
func (p *Pick) excuseLag() {
	if p.call.Sampled() {
		p.call.Excuse(p.watch.Room.Lag())
	}
}

// Excuse says that so much of the call's time was not spent waiting for the pod. Any goroutine may call it, also after Done.
func (p *Pick) Excuse(d time.Duration) {
	if p.call.Sampled() {
		p.service.mu.Lock()
		defer p.service.mu.Unlock()
		p.call.Excuse(d)
	}
}

// Report tells what the caller has got. Any goroutine may call it, also after Done.
func (p *Pick) Report(o degraded.Outcome) {
	if p.call.Sampled() {
		p.service.mu.Lock()
		defer p.service.mu.Unlock()
		now := time.Since(epoch)
		p.excuseLag()
		p.call.End(now, o)
		p.noteOutcome(now, o)
	}
}

func (p *Pick) note(progress degraded.Progress) {
	p.service.mu.Lock()
	defer p.service.mu.Unlock()
	p.call.Note(time.Since(epoch), progress)
}

// ReportClosed tells that the pod has refused a datagram.
func (p *Pick) ReportClosed() {
	p.service.mu.Lock()
	defer p.service.mu.Unlock()
	p.Pod.closedUntil = time.Since(epoch) + closedFor
}

// Done ends the call. Without a report it does not count.
func (p *Pick) Done() {
	p.release()
	p.Report(degraded.Void)
}

func (p *Pick) release() {
	p.service.mu.Lock()
	defer p.service.mu.Unlock()
	if p.Pod.load--; !p.unreached {
		p.call.Accepted()
	}
	if p.served {
		p.Pod.failures.run = 0
	}
}

// Keeps says whether a flow stays with its pod: the table has it, and if it is drained or fails its check, no pod
// that takes datagrams has better marks.
func (w *Watch) Keeps(served *table.Served, pod *Pod) bool {
	now := time.Since(epoch)
	s := w.lock(served, now)
	defer s.mu.Unlock()
	pod = s.byAddress[pod.at]
	return pod != nil && (pod.marks&(rankDrained|rankFailing) == 0 || !slices.ContainsFunc(s.tiers, func(t tier) bool {
		return t.marks < pod.marks && slices.ContainsFunc(t.pods, func(o *Pod) bool { return o.closedUntil == 0 || now-o.closedUntil > forgetAfter })
	}))
}
