package h2

import (
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
)

// stormPair is a pair whose server turns streams away while storm is set.
type stormPair struct {
	pair
	storm atomic.Bool
}

const stormStreams = 100

func newStormPair(t *testing.T) *stormPair {
	t.Helper()
	p := &stormPair{pair: pair{requests: make(chan *Stream, stormStreams)}}
	near, far := net.Pipe()
	cfg := p.config()
	cfg.MaxStreams = stormStreams
	p.client = New(pipe{near}, cfg)
	cfg.OnStream, cfg.TurnAway = func(s *Stream) { p.requests <- s }, p.storm.Load
	p.server = New(pipe{far}, cfg)
	go func() { _ = p.client.Run() }()
	go func() {
		_, _ = io.CopyN(io.Discard, far, int64(len(http2.ClientPreface)))
		_ = p.server.Run()
	}()
	t.Cleanup(func() { _ = near.Close(); time.Sleep(2 * (closeWait + refusalDelay)) })
	synctest.Wait()
	return p
}

// numbered is a head that adds to HPACK's table.
func numbered(n int) Fields {
	return append(slices.Clone(get), hpack.HeaderField{Name: "number", Value: fmt.Sprint(n)})
}

// turnAway sends whole requests during a storm.
func (p *stormPair) turnAway(t *testing.T, n int) (streams []*Stream) {
	t.Helper()
	p.storm.Store(true)
	defer p.storm.Store(false)
	for i := range n {
		s := p.client.NewStream()
		if err := s.Write(Part{Head: numbered(i), Data: []byte("body"), Trailer: Fields{{Name: "last", Value: "1"}}, End: true}); err != nil {
			t.Fatal(err)
		}
		streams = append(streams, s)
	}
	synctest.Wait()
	return streams
}

func refused(t *testing.T, streams []*Stream) (n int) {
	t.Helper()
	synctest.Wait()
	for _, s := range streams {
		if !s.Failed() {
			continue
		}
		if _, err := s.Read(); !errors.Is(err, ErrUnprocessed) {
			t.Errorf("a stream has ended with %v", err)
		}
		n++
	}
	return n
}

func TestStreamsThatAreTurnedAwayAreRefusedLateAndHarmNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newStormPair(t)
		streams := p.turnAway(t, 10)
		if n, held := refused(t, streams), p.memory.Held(); n > 0 || held > 0 || len(p.requests) > 0 {
			t.Errorf("%d streams are refused at once, %d have been read, and %d bytes are held", n, len(p.requests), held)
		}
		if err := p.client.NewStream().Write(Part{Head: numbered(7), End: true}); err != nil {
			t.Fatal(err)
		}
		if got, err := (<-p.requests).Read(); err != nil || !slices.Equal(got.Head, numbered(7)) {
			t.Errorf("the next request is %v, %v", got.Head, err)
		}
		if time.Sleep(2 * refusalDelay); refused(t, streams) != len(streams) {
			t.Errorf("%d of %d streams are refused in the end", refused(t, streams), len(streams))
		}
	})
}

func TestAClientThatRunsOutOfStreamsIsRefusedAsOthersEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newStormPair(t)
		_, first := p.open(t)
		_, second := p.open(t)
		streams := p.turnAway(t, stormStreams/2+refusalsPerStream+1)
		if first.Close(http2.ErrCodeCancel); refused(t, streams) != refusalsPerStream {
			t.Errorf("%d streams are refused for the first one that ends", refused(t, streams))
		}
		if second.Close(http2.ErrCodeCancel); refused(t, streams) != refusalsPerStream+1 {
			t.Errorf("%d streams are refused for both", refused(t, streams))
		}
	})
}

func TestAShutdownRefusesWhatWasTurnedAwayUnlessItsClientHasResetIt(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := newStormPair(t)
		streams := p.turnAway(t, 5)
		streams[2].Close(http2.ErrCodeCancel)
		synctest.Wait()
		p.server.mu.Lock()
		if got, want := p.server.turnedAway.ids, []uint32{1, 3, 7, 9}; !slices.Equal(got, want) {
			t.Errorf("the streams %v wait, want %v", got, want)
		}
		p.server.mu.Unlock()
		if p.server.Shutdown(); refused(t, slices.Delete(streams, 2, 3)) != 4 {
			t.Error("a stream has got no refusal")
		}
	})
}
