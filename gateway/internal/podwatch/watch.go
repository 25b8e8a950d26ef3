// Package podwatch finds pods that do not answer while Kubernetes still calls them ready: those of a dead
// node, and frozen ones, whose kernel goes on accepting connections.
//
// A pod that sends nothing on a connection is only suspect: it may be working. It is then probed with a
// connection that ends at once, as the kubelet's TCP probe does. A live server reacts to that, whatever
// its protocol: it closes, resets or greets.
//
// Where an export asks for a health check, the pods that fail it are set aside too. A pod that serves plain
// TCP connections worse than its siblings is not set aside, but drawn only as federation/degraded says.
//
// It owns the verdict. It leaves to its callers which pod gets a client. Any goroutine may call it, and a
// nil Watch sets no pod aside.
//
// Invariants:
//  1. Only a probe or a health check sets a pod aside or brings it back. No client is spent on finding out.
//  2. A pod that answers its clients promptly is never probed, nor is the only pod of a service. A health
//     check goes to every endpoint.
//  3. While more than two thirds of a service's pods are silent, none is set aside for it: its server may just not react.
//  4. A health check never sets aside the last pods that answer.
package podwatch

import (
	"context"
	"errors"
	"log/slog"
	"maps"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/semaphore"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/table"
	"github.com/causeway-mesh/causeway/gateway/socket"
)

const (
	// sampleEvery is how often one of a pod's connections is looked at, and suspectAfter how long it may be silent.
	sampleEvery, suspectAfter = 100 * time.Millisecond, 250 * time.Millisecond
	// probeTimeout is how long a suspect has to react. With affinity it has far longer: its clients would lose their
	// sessions, and a server whose workers are all busy does not react either.
	probeTimeout, affinityProbeTimeout = 500 * time.Millisecond, 5 * time.Second
	// probeEvery is the pause after a probe that the pod has reacted to.
	probeEvery = time.Second
	// forgetAfter is how long a pod is remembered, and probed, after the last client that might have gone to it.
	forgetAfter = 2 * time.Minute
	// maxProbes bounds the pods that are being probed or are set aside: each takes a descriptor.
	maxProbes = 256
)

// Watch has the verdicts on the pods of this cluster.
type Watch struct {
	log *slog.Logger
	// ctx ends the probes, which outlive the calls that cause them.
	ctx    context.Context
	stop   context.CancelFunc
	probes sync.WaitGroup
	// aside counts the pods that are set aside, so that as a rule no client needs the lock for that.
	aside atomic.Int32
	// checks is never nil, and checking has a unit for each check of an endpoint that is under way.
	checks   atomic.Pointer[checks]
	checking *semaphore.Weighted
	compared comparisons
	zone     atomic.Pointer[federation.Zone] // never nil

	mu      sync.Mutex
	pods    map[netip.AddrPort]*pod
	probing int
	swept   time.Time
}

type pod struct {
	wanted, sampled, reacted time.Time
	probing, aside           bool
}

// New returns a Watch. The caller calls Close.
func New(log *slog.Logger) *Watch {
	w := &Watch{log: log, pods: map[netip.AddrPort]*pod{}, checking: semaphore.NewWeighted(maxChecks)}
	w.checks.Store(new(checks))
	w.SetZone("")
	w.compared.ports = map[federation.ServicePort]*siblings{}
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

// Aside lists those of a port's endpoints that are set aside, in their order.
func (w *Watch) Aside(served table.Served) []string {
	if w == nil {
		return nil
	}
	silent, result := w.silent(served), w.failing(served.Port.Service)
	if result == nil {
		return silent
	}
	var aside []string
	rest := silent
	for _, address := range served.Endpoints {
		if len(rest) > 0 && rest[0] == address {
			aside, rest = append(aside, address), rest[1:]
		} else if result.fails(served.Port, address) {
			aside = append(aside, address)
		}
	}
	if len(aside) == len(served.Endpoints) {
		return silent
	}
	return aside
}

// silent lists the endpoints that do not react to a probe.
func (w *Watch) silent(served table.Served) (aside []string) {
	if w.aside.Load() == 0 {
		return nil
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, address := range served.Endpoints {
		at, _ := netip.ParseAddrPort(address) // dialing it tells what is wrong
		if p := w.pods[at]; p != nil && p.aside {
			aside, p.wanted = append(aside, address), time.Now()
		}
	}
	if 3*len(aside) > 2*len(served.Endpoints) {
		return nil
	}
	return aside
}

// Answering returns served without the endpoints that are set aside.
func (w *Watch) Answering(served table.Served) table.Served {
	served.Endpoints = without(served.Endpoints, w.Aside(served))
	return served
}

// without returns all but some, which are in the same order.
func without(all, some []string) []string {
	if len(some) == 0 {
		return all
	}
	rest := make([]string, 0, len(all))
	for _, address := range all {
		if len(some) > 0 && some[0] == address {
			some = some[1:]
		} else {
			rest = append(rest, address)
		}
	}
	return rest
}

// Dialed says that a client has just been given a new connection to one of served's endpoints, which is
// suspect unless it sends something soon.
func (w *Watch) Dialed(served table.Served, c *socket.Conn) {
	if w.sample(served, c.Remote()) {
		w.expect(served, c, 0) // a server that speaks first may have done so already
	}
}

// Reused is Dialed for a pooled connection, on which a request is about to be sent.
func (w *Watch) Reused(served table.Served, c *socket.Conn) {
	if w.sample(served, c.Remote()) {
		before, _ := received(c)
		w.expect(served, c, before)
	}
}

func (w *Watch) expect(served table.Served, c *socket.Conn, before uint64) {
	time.AfterFunc(suspectAfter, func() {
		if now, open := received(c); open && now == before {
			w.suspect(served, c.Remote())
		}
	})
}

// dialFailed takes the error of a dial to one of served's endpoints, which is suspect if it has timed out.
func (w *Watch) dialFailed(served table.Served, err error) {
	failed, ok := errors.AsType[*net.OpError](err)
	if w == nil || len(served.Endpoints) < 2 || !ok || !failed.Timeout() {
		return
	}
	if to, ok := failed.Addr.(*net.TCPAddr); ok {
		w.suspect(served, netip.AddrPortFrom(to.AddrPort().Addr().Unmap(), to.AddrPort().Port()))
	}
}

// sample says whether it is time to look at another connection of a pod.
func (w *Watch) sample(served table.Served, at netip.AddrPort) bool {
	if w == nil || len(served.Endpoints) < 2 {
		return false
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	p := w.pod(at)
	if p.probing || p.wanted.Sub(p.sampled) < sampleEvery {
		return false
	}
	p.sampled = p.wanted
	return true
}

// pod is called with the lock held.
func (w *Watch) pod(at netip.AddrPort) *pod {
	now := time.Now()
	if now.Sub(w.swept) > forgetAfter {
		w.swept = now
		maps.DeleteFunc(w.pods, func(_ netip.AddrPort, p *pod) bool { return !p.probing && now.Sub(p.wanted) > forgetAfter })
	}
	p := w.pods[at]
	if p == nil {
		p = new(pod)
		w.pods[at] = p
	}
	p.wanted = now
	return p
}

func (w *Watch) suspect(served table.Served, at netip.AddrPort) {
	w.mu.Lock()
	defer w.mu.Unlock()
	p := w.pod(at)
	if p.probing || time.Since(p.reacted) < probeEvery || w.probing >= maxProbes || w.ctx.Err() != nil {
		return
	}
	p.probing = true
	w.probing++
	w.probes.Go(func() { w.judge(served, at, p) })
}

// judge probes a suspect, and keeps it aside until it reacts or no client wants it any more.
func (w *Watch) judge(served table.Served, at netip.AddrPort, p *pod) {
	timeout := probeTimeout
	if served.Affinity {
		timeout = affinityProbeTimeout
	}
	if !reacts(w.ctx, at, timeout) && w.ctx.Err() == nil {
		w.setAside(p, true)
		w.log.Warn("a ready pod does not answer: it gets no new clients until it does", "service", served.Port.String(), "pod", at.String())
		for w.ctx.Err() == nil && w.wanted(p) {
			if reacts(w.ctx, at, heldProbeTimeout) {
				w.log.Info("a pod that was set aside answers again", "service", served.Port.String(), "pod", at.String())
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

func (w *Watch) setAside(p *pod, aside bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if p.aside = aside; aside {
		w.aside.Add(1)
	} else {
		w.aside.Add(-1)
	}
}

func (w *Watch) wanted(p *pod) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return time.Since(p.wanted) < forgetAfter
}
