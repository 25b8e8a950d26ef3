package callerfeed

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	pb "github.com/causeway-mesh/causeway/federation/dataplane/callerfeed/callerpb"
)

// maxPending bounds the changed addresses that wait for one gateway: all old ones and all new ones.
const maxPending = 2 * MaxAddresses

// subscription is one gateway's stream.
type subscription struct {
	// wake tells the stream's goroutine to send. Buffer 1; full means already told.
	wake chan struct{}

	pending  map[netip.Addr]struct{} // changed since the last batch
	overflow bool                    // pending is incomplete, and the stream must end
	renewal  bool                    // a Renewal awaits its answer
}

func (s *subscription) mark(address netip.Addr) {
	if len(s.pending) < maxPending {
		s.pending[address] = struct{}{}
	} else {
		s.overflow = true
	}
	signal(s.wake)
}

// batch is what a gateway lacks at one moment.
type batch struct {
	changes  []Change
	revision uint64
	lease    time.Duration // 0 is none
}

// Register adds the feed to a server, which must admit only this cluster's gateways.
func (p *Publisher) Register(server grpc.ServiceRegistrar) {
	pb.RegisterCallerFeedServer(server, service{publisher: p})
}

type service struct {
	pb.UnimplementedCallerFeedServer
	publisher *Publisher
}

// Watch is the gRPC handler of one gateway's stream.
func (h service) Watch(stream pb.CallerFeed_WatchServer) error {
	p := h.publisher
	s := p.subscribe()
	defer p.unsubscribe(s)
	ctx, cancel := context.WithCancelCause(stream.Context())
	defer cancel(nil)
	go func() { // Recv fails once this handler has returned
		for {
			if _, err := stream.Recv(); err != nil {
				cancel(err)
				return
			}
			p.requestLease(s)
		}
	}()
	for {
		select {
		case <-ctx.Done():
			return context.Cause(ctx)
		case <-s.wake:
		}
		next, ok := p.take(s)
		if !ok {
			return status.Error(codes.ResourceExhausted, "the gateway reads changes of callers too slowly")
		}
		if err := next.send(stream); err != nil {
			return err
		}
	}
}

func (p *Publisher) subscribe() *subscription {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := &subscription{wake: make(chan struct{}, 1), pending: make(map[netip.Addr]struct{}, len(p.callers))}
	for address := range p.callers {
		s.mark(address)
	}
	p.subscribers[s] = struct{}{}
	signal(p.demand)
	return s
}

func (p *Publisher) unsubscribe(s *subscription) {
	p.mu.Lock()
	defer p.mu.Unlock()
	delete(p.subscribers, s)
	signal(p.demand)
}

func (p *Publisher) requestLease(s *subscription) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s.renewal = true
	signal(s.wake)
}

// take returns what s lacks; false if that is no longer known. A Renewal stays unanswered until
// there is a lease to give.
func (p *Publisher) take(s *subscription) (batch, bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	b := batch{revision: p.revision, changes: make([]Change, 0, len(s.pending))}
	for address := range s.pending {
		if _, listed := p.callers[address]; !listed { // first, so that the gateway never holds more than we do
			b.changes = append(b.changes, Change{Address: address, Removed: true})
		}
	}
	for address := range s.pending {
		if caller, listed := p.callers[address]; listed {
			b.changes = append(b.changes, Change{Address: address, Caller: caller})
		}
	}
	s.pending = map[netip.Addr]struct{}{}
	if left := p.leaseLeft(); s.renewal && left >= time.Millisecond {
		b.lease, s.renewal = left, false
	}
	return b, !s.overflow
}

// leaseLeft is how much longer the state may be used. The caller holds mu.
func (p *Publisher) leaseLeft() time.Duration {
	if p.confirmed.IsZero() {
		return 0
	}
	return max(0, Lease-time.Since(p.confirmed))
}

// send writes the batch in parts, of which the last has the revision and the lease.
func (b batch) send(stream pb.CallerFeed_WatchServer) error {
	if len(b.changes) == 0 && b.lease == 0 {
		return nil
	}
	last := &pb.Update{}
	for part := range slices.Chunk(b.changes, maxPerUpdate) {
		if len(last.GetPods())+len(last.GetRemoved()) > 0 {
			if err := stream.Send(last); err != nil {
				return err
			}
		}
		last = changesToPB(part)
	}
	last.Revision, last.LeaseMs = b.revision, uint32(b.lease.Milliseconds()) //nolint:gosec // at most Lease
	return stream.Send(last)
}
