// Package picker is a gateway's registry of its cluster's pods. It picks the pod for each connection, request and
// flow, by one order: see rank. Zone drains, health checks, probes and the outcomes of calls go into that.
//
// Probes find the pods that do not answer while Kubernetes still calls them ready: those of a dead node, and frozen
// ones, whose kernel goes on accepting connections. A pod that sends nothing on a connection is only suspect: it may be
// working. It is then probed with a connection that ends at once, as the kubelet's TCP probe does. A live server
// reacts to that, whatever its protocol: it closes, resets or greets.
//
// It leaves pools of connections to its callers. Any goroutine may call it. A service's lock is taken before the Watch's.
//
// Invariants:
//  1. Only a probe or a health check sets a pod aside or brings it back. No client is spent on finding out.
//  2. A pod that answers its clients promptly is never probed, nor is the only pod of a service. A health
//     check goes to every endpoint.
//  3. While more than two thirds of a service's pods are silent, none is set aside for it: its server may just not react.
//     At most two thirds are degraded at once.
//  4. A pod that is drained or fails its check serves when no better one does.
//  5. The failures of a few sessions move no other session.
//  6. A session leaves its pod for good only when the table has dropped that pod, or it has failed for 5 s.
//  7. A pod that terminates beside ready ones gets only the sessions that name it.
package picker

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/admission"
	"github.com/causeway-mesh/causeway/gateway/socket"
)

const (
	// sampleEvery is how often one of a pod's connections is looked at, and suspectAfter how long it may be silent.
	sampleEvery, suspectAfter = 100 * time.Millisecond, 250 * time.Millisecond
	// probeTimeout is how long a suspect has to react. With affinity or sessions it has far longer: its clients would lose their
	// sessions, and a server whose workers are all busy does not react either.
	probeTimeout, affinityProbeTimeout = 500 * time.Millisecond, 5 * time.Second
	// probeEvery is the pause after a probe that the pod has reacted to.
	probeEvery = time.Second
	// forgetAfter is how long a pod is remembered, and probed, after the last client that might have gone to it.
	forgetAfter = 2 * time.Minute
	// maxProbes bounds the pods that are being probed or are set aside: each takes a descriptor.
	maxProbes = 256
)

// Watch has the verdicts on the pods of this cluster. The zero value picks pods, but neither probes nor checks them.
type Watch struct {
	// Room tells how late this process is, which no pod is blamed for. It may be nil, and is set before the first use.
	Room *admission.Room

	log *slog.Logger
	// ctx ends the probes, which outlive the calls that cause them.
	ctx    context.Context
	stop   context.CancelFunc
	probes sync.WaitGroup
	// checking has a unit for each check of an endpoint that is under way.
	checking *semaphore.Weighted
	zone     atomic.Pointer[federation.Zone]

	mu       sync.Mutex
	services map[federation.ServicePort]*service
	instance string // the ID of the cluster
	pods     map[netip.AddrPort]*probed
	silences uint64 // counts the times that a pod was set aside or came back
	probing  int
	swept    time.Time

	checks, primaryChecks checks
}

// probed is what the probes know of an address.
type probed struct {
	wanted, sampled, reacted time.Time
	probing, aside           bool
}

// New returns a Watch. The caller calls Close.
func New(log *slog.Logger) *Watch {
	w := &Watch{log: log, pods: map[netip.AddrPort]*probed{}, checking: semaphore.NewWeighted(maxChecks)}
	w.SetZone("")
	w.ctx, w.stop = context.WithCancel(context.Background())
	return w
}

// Close ends all probes, and waits for that.
func (w *Watch) Close() {
	w.mu.Lock()
	w.stop()
	w.mu.Unlock()
	w.probes.Wait()
}

// markSilent marks the pods that do not react to a probe.
func (w *Watch) markSilent(s *service) {
	w.mu.Lock()
	defer w.mu.Unlock()
	var silent []*Pod
	for i, one := range s.listed {
		p := w.pods[one.at]
		switch aside := p != nil && p.aside; {
		case i >= len(s.pods): // it terminates: the kubelet judges it, and no health check does
			if one.marks = 0; aside {
				one.marks = rankSilent
			}
		case aside:
			silent, p.wanted = append(silent, one), time.Now()
		}
	}
	for i := 0; i < len(silent) && 3*len(silent) <= 2*len(s.pods); i++ {
		silent[i].marks |= rankSilent
	}
}

// Reused says that a request is about to be sent on a pooled connection.
func (p *Pick) Reused(c *socket.Conn) {
	if p.sample() {
		before, _ := received(c)
		p.expect(c, before)
	}
}

// expect makes the pod suspect unless it sends something soon.
func (p *Pick) expect(c *socket.Conn, before uint64) {
	w, port, timeout := p.watch, p.service.port, p.probeTimeout
	time.AfterFunc(suspectAfter, func() {
		if now, open := received(c); open && now == before {
			w.suspect(port, timeout, c.Remote())
		}
	})
}

// dialFailed takes the error of a dial to a pod, which is suspect if it has timed out.
func (p *Pick) dialFailed(err error) {
	if failed, ok := errors.AsType[*net.OpError](err); ok && failed.Timeout() && p.watch.ctx != nil {
		if to, ok := failed.Addr.(*net.TCPAddr); ok {
			p.watch.suspect(p.service.port, p.probeTimeout, netip.AddrPortFrom(to.AddrPort().Addr().Unmap(), to.AddrPort().Port()))
		}
	}
}

// sample says whether it is time to look at another connection of the pod.
func (p *Pick) sample() bool {
	w := p.watch
	if p.alone || w.ctx == nil {
		return false
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	state := w.pod(p.Pod.at)
	if state.probing || state.wanted.Sub(state.sampled) < sampleEvery {
		return false
	}
	state.sampled = state.wanted
	return true
}

// pod is called with the lock held.
func (w *Watch) pod(at netip.AddrPort) *probed {
	now := time.Now()
	if now.Sub(w.swept) > forgetAfter {
		w.swept = now
		maps.DeleteFunc(w.pods, func(_ netip.AddrPort, p *probed) bool { return !p.probing && now.Sub(p.wanted) > forgetAfter })
	}
	p := w.pods[at]
	if p == nil {
		p = new(probed)
		w.pods[at] = p
	}
	p.wanted = now
	return p
}

func (w *Watch) suspect(port federation.ServicePort, timeout time.Duration, at netip.AddrPort) {
	w.mu.Lock()
	defer w.mu.Unlock()
	p := w.pod(at)
	if p.probing || time.Since(p.reacted) < probeEvery || w.probing >= maxProbes || w.ctx.Err() != nil {
		return
	}
	p.probing = true
	w.probing++
	w.probes.Go(func() { w.judge(port, timeout, at, p) })
}

// judge probes a suspect, and keeps it aside until it reacts or no client wants it any more.
func (w *Watch) judge(port federation.ServicePort, timeout time.Duration, at netip.AddrPort, p *probed) {
	if timeout += w.Room.Lag(); !reacts(w.ctx, at, timeout) && w.ctx.Err() == nil && w.Room.Lag() < timeout {
		w.setAside(p, true)
		w.log.Warn("a ready pod does not answer: it gets no new clients until it does", "service", port.String(), "pod", at.String())
		for w.ctx.Err() == nil && w.wanted(p) {
			if reacts(w.ctx, at, heldProbeTimeout) {
				w.log.Info("a pod that was set aside answers again", "service", port.String(), "pod", at.String())
				break
			}
		}
		w.setAside(p, false)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	p.probing, p.reacted = false, time.Now()
	w.probing--
}

func (w *Watch) setAside(p *probed, aside bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	p.aside = aside
	w.silences++
}

func (w *Watch) wanted(p *probed) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return time.Since(p.wanted) < forgetAfter
}

// refreshEvery is how often a service's pods are gone through while nothing changes.
const refreshEvery = forgetAfter / 10

func newService() *service {
	s := &service{group: degraded.NewGroup(degraded.DefaultConfig())}
	s.group.Replicas = true
	return s
}

// lock returns a port's pods, locked and up to date.
func (w *Watch) lock(served *table.Served, now time.Duration) *service {
	w.mu.Lock()
	s := w.services[served.Port]
	if s == nil {
		if w.services == nil {
			w.services = map[federation.ServicePort]*service{}
		}
		maps.DeleteFunc(w.services, func(_ federation.ServicePort, s *service) bool { return now-s.usedAt > forgetAfter })
		s = newService()
		s.port, s.instance, w.services[served.Port] = served.Port, w.instance, s
	}
	s.usedAt = now
	m := markers{valid: true, silences: w.silences}
	if c := w.checks[served.Port.Service]; c != nil {
		m.checked, m.result = c.served.Load(), c.result.Load()
	}
	w.mu.Unlock()
	s.mu.Lock()
	policy := policyOf(served.Degraded)
	s.group.SetPolicy(policy)
	s.failuresOnly = policy.FailuresOnly
	if s.update(served); m != s.marked {
		s.marked, s.markedAt = m, now
		m.result.mark(s, m.checked)
		w.markSilent(s)
		s.regroup()
	} else if now-s.markedAt > refreshEvery {
		s.markedAt = now
		w.markSilent(s) // which keeps the probes going
		clear(s.zones)  // some may be of older tables
	}
	return s
}

func policyOf(p table.PodPolicy) federation.DegradedPolicy {
	return federation.DegradedPolicy{Off: p.Action == federation.DegradedReport, FailuresOnly: p.Action != federation.DegradedMove,
		Objectives: federation.Objectives{LatencyP99: p.LatencyP99}}
}

// Outliers lists the pods that are avoided, and those whose latest calls differ plainly from their siblings'. It only explains:
// no pick depends on it. Until the next call, picks carry a summary of the result.
func (w *Watch) Outliers() (all []table.Outlier) {
	now := time.Since(epoch)
	w.mu.Lock()
	services := maps.Clone(w.services)
	idle := map[*service]bool{}
	for _, s := range services {
		idle[s] = now-s.usedAt > table.UseWindow
	}
	w.mu.Unlock()
	for _, port := range slices.SortedFunc(maps.Keys(services), federation.ServicePort.Compare) {
		s := services[port]
		s.mu.Lock()
		if s.outliers = (table.Outliers{}); !idle[s] {
			for _, o := range s.findOutliers(now) {
				all, s.outliers = append(all, o), s.outliers.With(o)
			}
		}
		s.mu.Unlock()
	}
	return all[:min(len(all), table.MaxReportedOutliers)]
}
