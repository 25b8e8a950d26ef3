package callerfeed

import (
	"context"
	"maps"
	"net/netip"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/access"
)

const (
	// AwaitTimeout bounds the wait for an unknown address. A container can connect before the kubelet
	// has written the pod's address to the API server, which usually takes it a second or two.
	AwaitTimeout = 3 * time.Second
	// forgetMiss is how long after its last connection an unknown address is waited for again.
	forgetMiss = time.Minute
	// maxMisses bounds the unknown addresses that are remembered. Further ones are not waited for.
	maxMisses = 4096
)

// miss is an unknown address from which connections have come.
type miss struct {
	deadline time.Time // until when they wait
	last     time.Time
}

// Await is Lookup for a new connection: it waits for an unknown address until AwaitTimeout after that
// address first connected. A source that never becomes known, such as a masquerading node, is thus
// delayed once and not on every connection.
func (r *Registry) Await(ctx context.Context, address netip.Addr) (access.Caller, bool) {
	address = Canonical(address)
	caller, listed, updated := r.observe(address)
	if listed {
		return caller, caller != access.Caller{}
	}
	wait := r.missed(address)
	if wait <= 0 {
		r.waits.WithLabelValues(waitSkipped).Inc()
		return r.Lookup(address)
	}
	timeout := time.NewTimer(wait)
	defer timeout.Stop()
	for !listed {
		select {
		case <-ctx.Done():
			return access.Caller{}, false
		case <-timeout.C:
			r.waits.WithLabelValues(waitTimeout).Inc()
			return r.Lookup(address)
		case <-updated:
			caller, listed, updated = r.observe(address)
		}
	}
	r.waits.WithLabelValues(waitFound).Inc()
	return caller, caller != access.Caller{}
}

// observe is find, with a channel that is closed at the next update.
func (r *Registry) observe(address netip.Addr) (caller access.Caller, listed bool, updated <-chan struct{}) {
	r.mu.RLock()
	defer r.mu.RUnlock()
	caller, listed = r.find(address, time.Now())
	return caller, listed, r.updated
}

// missed records a connection from an unknown address, and returns how long it may wait.
func (r *Registry) missed(address netip.Addr) time.Duration {
	r.mu.Lock()
	defer r.mu.Unlock()
	now := time.Now()
	if now.Sub(r.swept) >= time.Second {
		r.swept = now
		maps.DeleteFunc(r.misses, func(_ netip.Addr, m miss) bool { return now.Sub(m.last) >= forgetMiss })
	}
	m, known := r.misses[address]
	if !known {
		if len(r.misses) >= maxMisses {
			return 0
		}
		m.deadline = now.Add(AwaitTimeout)
	}
	m.last = now
	r.misses[address] = m
	return m.deadline.Sub(now)
}
