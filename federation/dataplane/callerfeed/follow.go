package callerfeed

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"time"

	"google.golang.org/grpc"

	pb "github.com/causeway-mesh/causeway/federation/dataplane/callerfeed/callerpb"
	"github.com/causeway-mesh/causeway/internal/backoff"
)

const (
	// renewEvery is how often a gateway requests a new lease.
	renewEvery = time.Second
	// maxUpdate bounds one message from an operator, in bytes.
	maxUpdate = 1 << 20
)

// Follow subscribes to the operator behind conn whenever callers are wanted, until ctx ends.
func (r *Registry) Follow(ctx context.Context, conn grpc.ClientConnInterface, log *slog.Logger) {
	retry := backoff.Backoff{Min: 100 * time.Millisecond, Max: 2 * time.Second}
	for ctx.Err() == nil {
		wanted, toggled := r.wants()
		var again <-chan time.Time
		if wanted {
			err := r.subscribe(ctx, pb.NewCallerFeedClient(conn), toggled)
			log.Debug("the operator's feed of callers has ended", "error", err)
			again = time.After(retry.Next())
		}
		select {
		case <-ctx.Done():
		case <-toggled:
		case <-again:
		}
	}
}

// subscribe runs one stream, until it fails or stop is closed.
func (r *Registry) subscribe(ctx context.Context, client pb.CallerFeedClient, stop <-chan struct{}) error {
	var wg sync.WaitGroup
	defer wg.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := client.Watch(ctx, grpc.MaxCallRecvMsgSize(maxUpdate))
	if err != nil {
		return fmt.Errorf("subscribing: %w", err)
	}
	// asked has the time of the unanswered Renewal, from renew to receive; answered lets renew send
	// the next. Each has a buffer of 1, which the alternation never exceeds.
	asked, answered := make(chan time.Time, 1), make(chan struct{}, 1)
	wg.Go(func() { renew(ctx, stream, asked, answered) })
	wg.Go(func() {
		select {
		case <-stop:
			cancel()
		case <-ctx.Done():
		}
	})
	return r.receive(stream, asked, answered)
}

// renew requests leases, one at a time.
func renew(ctx context.Context, stream pb.CallerFeed_WatchClient, asked chan<- time.Time, answered <-chan struct{}) {
	for {
		next := time.After(renewEvery)
		asked <- time.Now()
		if stream.Send(&pb.Renewal{}) != nil {
			return // Recv has the cause
		}
		select {
		case <-answered:
		case <-ctx.Done():
			return
		}
		select {
		case <-next:
		case <-ctx.Done():
			return
		}
	}
}

// receive applies updates until the stream ends.
func (r *Registry) receive(stream pb.CallerFeed_WatchClient, asked <-chan time.Time, answered chan<- struct{}) error {
	s := r.begin()
	defer r.end(s)
	for {
		msg, err := stream.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		changes, err := changesFromPB(msg)
		if err != nil {
			return err
		}
		var expires time.Time
		if lease := time.Duration(msg.GetLeaseMs()) * time.Millisecond; lease > 0 {
			select {
			case at := <-asked:
				expires = at.Add(min(lease, Lease))
				answered <- struct{}{}
			default:
				return errors.New("a lease that was not requested")
			}
		}
		if err := r.update(s, changes, msg.GetRevision(), expires); err != nil {
			return err
		}
	}
}
