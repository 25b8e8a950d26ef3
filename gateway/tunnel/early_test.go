package tunnel

import (
	"bytes"
	"context"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/mux"
)

// taker is an endpoint that remembers what it gets.
type taker struct {
	*sink
	got bytes.Buffer // only read when the bubble is still
}

func (k *taker) Write(p []byte) (int, error) { return k.got.Write(p) }

// offer opens a stream with early data at a gateway that is still dialling its endpoint. dialled is
// for the test to close; the gateway gives up when the opener has left.
func offer(t *testing.T, f func(s *Stream, in *Incoming, dialled chan struct{}, endpoint *taker)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		start := time.Now()
		now := func() time.Duration { return time.Since(start) + time.Second }
		endpoint, dialled, offered := &taker{sink: newSink()}, make(chan struct{}), make(chan *Incoming, 1)
		near, far := net.Pipe()
		ours := New(near, Config{Dialer: true, Instance: "gw", Cluster: "us", Peer: "peer"}, Hooks{}, now)
		peer := New(far, Config{Instance: "gw", Cluster: "peer", Peer: "us"}, Hooks{OnOpen: func(in *Incoming) {
			offered <- in
			select {
			case <-dialled:
				_ = in.Accept(0)
				_, _ = in.Relay(endpoint)
			case <-in.Done():
			}
		}}, now)
		var work sync.WaitGroup
		work.Go(func() { _ = ours.Run(context.Background()) })
		work.Go(func() { _ = peer.Run(context.Background()) })
		o := plainOpen
		o.EarlyData, o.Budget = true, time.Minute
		s, err := ours.Open(o)
		if err != nil {
			t.Fatal(err)
		}
		f(s, <-offered, dialled, endpoint)
		ours.Close(ErrClosed)
		work.Wait()
	})
}

func say(t *testing.T, s *Stream, what string) {
	t.Helper()
	if err := s.Early([]byte(what)); err != nil {
		t.Error(err)
	}
}

// Where an endpoint takes no connection, silence is the service's, and the gateway has to be there
// to prove it.
func TestGatewayAnswersWhileEarlyDataWaitsForAnEndpoint(t *testing.T) {
	offer(t, func(s *Stream, _ *Incoming, dialled chan struct{}, endpoint *taker) {
		say(t, s, "GET ")
		say(t, s, "/ ")
		s.Ask()
		synctest.Wait()
		if !s.Arrived() {
			t.Error("no PONG before the endpoint takes the connection")
		}
		close(dialled)
		synctest.Wait()
		say(t, s, "HTTP/1.1")
		synctest.Wait()
		if got := endpoint.got.String(); got != "GET / HTTP/1.1" {
			t.Errorf("the endpoint got %q", got)
		}
	})
}

func TestGatewaySeesThatAnOpenerWithEarlyDataHasLeft(t *testing.T) {
	offer(t, func(s *Stream, in *Incoming, _ chan struct{}, _ *taker) {
		say(t, s, "GET / HTTP/1.1")
		s.Abort()
		synctest.Wait()
		select {
		case <-in.Done():
		default:
			t.Error("the endpoint is still being dialled")
		}
	})
}

func TestNoMoreEarlyDataIsKeptThanAnEgressSends(t *testing.T) {
	offer(t, func(s *Stream, in *Incoming, dialled chan struct{}, endpoint *taker) {
		const n = mux.BaseWindow / 2
		sent := make(chan struct{})
		go func() {
			for range 3 {
				say(t, s, string(make([]byte, n)))
			}
			close(sent)
		}()
		synctest.Wait()
		in.mu.Lock()
		kept := in.inbox.Len()
		in.mu.Unlock()
		if kept != mux.BaseWindow {
			t.Errorf("%d bytes are kept, want %d", kept, mux.BaseWindow)
		}
		close(dialled)
		<-sent
		synctest.Wait()
		if got := endpoint.got.Len(); got != 3*n {
			t.Errorf("the endpoint got %d bytes, want %d", got, 3*n)
		}
	})
}
