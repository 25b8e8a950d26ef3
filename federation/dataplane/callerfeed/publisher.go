package callerfeed

import (
	"context"
	"net/netip"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/federation/dataplane/access"
)

// linger is how long the watch of pods outlives the last subscription, so that gateways that
// restart or reconnect do not cause a new list of all pods.
const linger = time.Minute

// Publisher is an operator's side of the feed. Every replica has one, whether it leads or not:
// addresses are facts of the API server and no decision, and a change of leader then interrupts nothing.
type Publisher struct {
	// demand tells Run that a subscription has begun or ended. Buffer 1; full means already told.
	demand chan struct{}

	mu          sync.Mutex // guards what follows, and the subscriptions' fields
	callers     map[netip.Addr]access.Caller
	revision    uint64
	confirmed   time.Time // zero while there is no complete state
	failure     string    // the watch's last error since then
	subscribers map[*subscription]struct{}
}

// NewPublisher returns a Publisher that knows nobody. metrics may be nil.
func NewPublisher(metrics prometheus.Registerer) *Publisher {
	p := &Publisher{demand: make(chan struct{}, 1), callers: map[netip.Addr]access.Caller{}, subscribers: map[*subscription]struct{}{}}
	p.register(metrics)
	return p
}

// Run runs watch while gateways subscribe, until ctx ends. watch calls Replace, Update and Confirm,
// and returns when its context ends.
func (p *Publisher) Run(ctx context.Context, watch func(context.Context)) {
	for ctx.Err() == nil {
		if !p.subscribed() {
			select {
			case <-ctx.Done():
			case <-p.demand:
			}
			continue
		}
		watching, stop := context.WithCancel(ctx)
		var wg sync.WaitGroup
		wg.Go(func() { watch(watching) })
		p.awaitIdle(ctx)
		stop()
		wg.Wait()
		p.forget()
	}
}

// awaitIdle returns when nobody has subscribed for linger, or ctx ends.
func (p *Publisher) awaitIdle(ctx context.Context) {
	for {
		var idle <-chan time.Time
		if !p.subscribed() {
			idle = time.After(linger)
		}
		select {
		case <-ctx.Done():
			return
		case <-idle:
			return
		case <-p.demand:
		}
	}
}

func (p *Publisher) subscribed() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.subscribers) > 0
}

// Serving reports whether a gateway subscribes, and whether the state is fresh enough for a lease that lasts until the next one.
func (p *Publisher) Serving() (wanted, current bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	return len(p.subscribers) > 0, p.leaseLeft() > Lease/2
}

// Fail records why the watch cannot confirm the state.
func (p *Publisher) Fail(err error) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.failure = err.Error()
}

// Lapse is the watch's error while a gateway subscribes and gets no lease; otherwise it is "".
func (p *Publisher) Lapse() string {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.subscribers) == 0 || p.leaseLeft() > 0 {
		return ""
	}
	return p.failure
}

// forget frees the state of a watch that has stopped, unless a gateway subscribes. That one would be told that all pods
// are gone, and believe it until its lease ends.
func (p *Publisher) forget() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.subscribers) == 0 {
		p.callers, p.revision, p.confirmed = map[netip.Addr]access.Caller{}, 0, time.Time{}
	}
}

// Replace sets all addresses, as of a revision of the API server's pods. It keeps the map, whose
// keys must be Canonical.
func (p *Publisher) Replace(callers map[netip.Addr]access.Caller, revision uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for address := range p.callers {
		if _, stays := callers[address]; !stays {
			p.changed(address)
		}
	}
	for address, caller := range callers {
		if old, had := p.callers[address]; !had || old != caller {
			p.changed(address)
		}
	}
	p.callers, p.revision = callers, revision
}

// Update applies the changes that lead to a revision.
func (p *Publisher) Update(changes []Change, revision uint64) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range changes {
		if c.Removed {
			delete(p.callers, c.Address)
		} else {
			p.callers[c.Address] = c.Caller
		}
		p.changed(c.Address)
	}
	p.revision = revision
}

// Confirm says that every change that the API server had at the given time has been applied.
// Leases end one Lease after the last such time.
func (p *Publisher) Confirm(at time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.confirmed, p.failure = at, ""
	for s := range p.subscribers {
		signal(s.wake)
	}
}

// changed marks an address for all subscribers. The caller holds mu.
func (p *Publisher) changed(address netip.Addr) {
	for s := range p.subscribers {
		s.mark(address)
	}
}

func signal(c chan<- struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}
