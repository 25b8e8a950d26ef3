package tunnel

import (
	"bytes"
	"context"
	"errors"
	"io"
	"math/rand/v2"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/mux"
)

func (x *fabric) noMoreDials() {
	x.handshake = func(ctx context.Context) error { wait(ctx, time.Hour); return ctx.Err() }
}

func randomBytes(n int) []byte {
	p := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{byte(n)}).Read(p)
	return p
}

// echoed sends data to a mirror, and returns what has come back.
func echoed(c *Conn, data []byte) ([]byte, error) {
	defer c.Close()
	sent := make(chan error, 1)
	go func() {
		_, err := c.Write(data)
		sent <- errors.Join(err, c.CloseWrite())
	}()
	got, err := io.ReadAll(c)
	return got, errors.Join(err, <-sent)
}

func TestABurstWaitsForNoDialAndThePoolGrowsBehindIt(t *testing.T) {
	inBubble(t, func(x *fabric) {
		began := x.now()
		if failed := x.burst(1000); failed != 0 || x.now() != began {
			t.Errorf("%d clients failed, and the last one was served after %s", failed, x.now()-began)
		}
		time.Sleep(time.Second)
		if v := x.path.View(); v.InUse != 1000 || v.Idle != maxShared-2 || v.Shared != maxShared {
			t.Errorf("%d streams, on %d tunnels of which %d are empty; want 1000, %d and all but 2", v.InUse, v.Shared, v.Idle, maxShared)
		}
	})
}

func TestThePoolStopsGrowingAndShrinksWhenIdle(t *testing.T) {
	inBubble(t, func(x *fabric) {
		var streams []*Stream
		for range 2 * maxShared {
			s, _ := x.open(newSink())
			streams = append(streams, s)
			time.Sleep(3 * oneWay)
		}
		if v := x.path.View(); v.Shared != maxShared {
			t.Errorf("%d tunnels, want %d", v.Shared, maxShared)
		}
		for _, s := range streams {
			s.Abort()
		}
		time.Sleep(10 * time.Minute)
		if v := x.path.View(); v.Shared != 2 || len(x.live(ForData)) != 2 {
			t.Errorf("%d tunnels are left, %d at the peer; want the two warm ones", v.Shared, len(x.live(ForData)))
		}
	})
}

func TestAColdPathServesABurstWithItsFirstDials(t *testing.T) {
	inBubble(t, func(x *fabric) {
		x.path.PeerBeats(&Tunnel{})
		x.path.Heat(Cold)
		time.Sleep(cooled())
		began, dials := x.now(), x.dials
		if failed := x.burst(1000); failed != 0 || x.now()-began > 2*oneWay {
			t.Errorf("%d clients failed, and the last one was served after %s", failed, x.now()-began)
		}
		time.Sleep(time.Second)
		synctest.Wait()
		if n := x.dials - dials; n > maxShared {
			t.Errorf("%d tunnels were dialled", n)
		}
	})
}

func TestAStreamTakesAnEmptyTunnelElseTheQuietest(t *testing.T) {
	inBubble(t, func(x *fabric) {
		x.noMoreDials()
		bulk, _ := x.open(newSink())
		quiet, _ := x.open(newSink())
		if bulk.t == quiet.t {
			t.Fatal("two streams share a tunnel beside an empty one")
		}
		if err := bulk.Early(make([]byte, 1<<20)); err != nil {
			t.Fatal(err)
		}
		for range 10 {
			if s, _ := x.open(newSink()); s.t != quiet.t {
				t.Fatal("a stream has joined the bulk")
			}
		}
	})
}

func TestStreamsOnOneTunnelArriveWhole(t *testing.T) {
	inBubble(t, func(x *fabric) {
		x.noMoreDials()
		x.local = func() Local { return newMirror() }
		var all sync.WaitGroup
		for _, size := range []int{0, 1, smallFrame, mux.BaseWindow, mux.BaseWindow + 1, 70_000, 300_000, 3 << 20} {
			for range 3 {
				c := x.connect(plainOpen)
				all.Go(func() {
					want := randomBytes(size)
					if got, err := echoed(c, want); err != nil || !bytes.Equal(got, want) {
						t.Errorf("%d of %d bytes came back, error %v", len(got), size, err)
					}
				})
			}
		}
		all.Wait()
		synctest.Wait()
		if v := x.path.View(); v.InUse != 0 || v.Idle != 2 || x.ours.Promised()+x.theirs.Promised() != 0 {
			t.Errorf("%d streams, %d empty tunnels, and credit for %d and %d bytes are left", v.InUse, v.Idle, x.ours.Promised(), x.theirs.Promised())
		}
	})
}

func TestStalledReadersHoldUpNobodyAndCostTheirWindows(t *testing.T) {
	inBubble(t, func(x *fabric) {
		x.noMoreDials()
		x.local = func() Local { s := newSink(); s.shut = make(chan struct{}); return s }
		var stalled []*Stream
		for range 200 {
			c := x.connect(plainOpen)
			stalled = append(stalled, c.Stream())
			x.working.Go(func() { _, _ = c.Write(make([]byte, 1<<20)) })
		}
		time.Sleep(time.Minute)
		for _, s := range stalled {
			if s.Cut() != nil || s.Sent() > 64<<10 {
				t.Fatalf("a stream has sent %d bytes to a reader that takes none; cut by %v", s.Sent(), s.Cut())
			}
		}
		x.local = func() Local { return newMirror() }
		if got, err := echoed(x.connect(plainOpen), randomBytes(1<<20)); err != nil || len(got) != 1<<20 {
			t.Errorf("beside them %d bytes came back, error %v", len(got), err)
		}
	})
}

func TestAnIdleStreamGivesItsCreditBack(t *testing.T) {
	inBubble(t, func(x *fabric) {
		s, _ := x.open(newSink())
		if err := s.Early(make([]byte, 8<<20)); err != nil {
			t.Fatal(err)
		}
		if lent := x.theirs.Lent(); lent < 128<<10 {
			t.Errorf("after a bulk transfer its window has grown by %d bytes", lent)
		}
		time.Sleep(4 * DefaultPathConfig().Keepalive)
		if credit := s.credit.Load(); credit >= 2*mux.BaseWindow || x.theirs.Lent() > 2*mux.BaseWindow {
			t.Errorf("idle, it keeps credit for %d bytes, and %d of the budget", credit, x.theirs.Lent())
		}
		if err := s.Early(make([]byte, 1<<20)); err != nil {
			t.Errorf("afterwards: %v", err)
		}
	})
}

func TestAResetEndsOneStreamOfATunnel(t *testing.T) {
	inBubble(t, func(x *fabric) {
		x.noMoreDials()
		var streams []*Stream
		for range 6 {
			s, _ := x.open(newSink())
			streams = append(streams, s)
		}
		streams[0].Abort()
		theirs := x.live(ForData)[0].far.Streams()
		synctest.Wait()
		for _, s := range theirs {
			s.Abort()
		}
		synctest.Wait()
		ended := 0
		for _, s := range streams[1:] {
			if err := s.Cut(); errors.Is(err, ErrReset) {
				ended++
			} else if err != nil {
				t.Errorf("a stream has ended with %v", err)
			}
		}
		if ended < 2 || ended > 3 || len(x.live(ForData)) != 2 {
			t.Errorf("%d streams were reset by the peer, and %d tunnels stand", ended, len(x.live(ForData)))
		}
	})
}

// net/http closes the connection of a request that is called off while its body is being written.
func TestAFinDoesNotOvertakeData(t *testing.T) {
	inBubble(t, func(x *fabric) {
		s, _ := x.open(newSink())
		var writers sync.WaitGroup
		for range 200 {
			other, err := s.t.Open(plainOpen)
			if err != nil {
				t.Fatal(err)
			}
			<-other.opened
			c, err := other.Conn()
			if err != nil {
				t.Fatal(err)
			}
			writers.Go(func() { _, _ = c.Write(make([]byte, 48<<10)) })
			writers.Go(func() { _ = c.CloseWrite() })
		}
		writers.Wait()
		time.Sleep(time.Second)
		if err := s.Cut(); err != nil {
			t.Errorf("another stream of the tunnel has ended with %v", err)
		}
	})
}

// A server refuses an upload: it answers, and resets the connection.
func TestBytesBeforeAResetAreDelivered(t *testing.T) {
	inBubble(t, func(x *fabric) {
		endpoint := newSink()
		endpoint.feed = make(chan []byte)
		x.local = func() Local { return endpoint }
		c := x.connect(plainOpen)
		defer c.Close()
		endpoint.feed <- []byte("413")
		synctest.Wait()
		_ = endpoint.Close()
		synctest.Wait()
		if got, err := io.ReadAll(c); string(got) != "413" || !errors.Is(err, ErrReset) {
			t.Errorf("read %q, error %v", got, err)
		}
	})
}

func TestARetiredTunnelEndsAfterItsLastStream(t *testing.T) {
	for name, retire := range map[string]func(x *fabric, near, far *Tunnel){
		"our certificate is old": func(x *fabric, near, _ *Tunnel) { x.path.renew(func(t *Tunnel) bool { return t == near }) },
		"the peer's is":          func(_ *fabric, _, far *Tunnel) { Review([]*Tunnel{far}, func(*Tunnel) error { return ErrOld }) },
		"both are":               func(_ *fabric, near, far *Tunnel) { near.retire(ErrOld); far.retire(ErrOld) },
	} {
		inBubble(t, func(x *fabric) {
			x.local = func() Local { return newMirror() }
			c := x.connect(plainOpen)
			near := c.Stream().t
			var far *Tunnel
			for _, one := range x.live(ForData) {
				if !one.far.Idle() {
					far = one.far
				}
			}
			retire(x, near, far)
			x.noMoreDials()
			synctest.Wait()
			for range 5 {
				if s, _ := x.open(newSink()); s.t == near {
					t.Fatalf("%s: it takes another stream", name)
				}
			}
			if got, err := echoed(c, randomBytes(100_000)); err != nil || len(got) != 100_000 {
				t.Errorf("%s: %d bytes came back, error %v", name, len(got), err)
			}
			synctest.Wait()
			if near.Err() == nil || far.Err() == nil || x.path.View().Draining {
				t.Errorf("%s: its ends are at %v and %v; the path drains: %t", name, near.Err(), far.Err(), x.path.View().Draining)
			}
		})
	}
}

func TestATunnelThatSwallowsAnOpenTakesNoMore(t *testing.T) {
	inBubble(t, func(x *fabric) {
		x.noMoreDials()
		x.open(newSink())
		other, dead := x.open(newSink())
		x.open(newSink())
		dead.stall()
		time.Sleep(oneWay)
		s, err := other.t.Open(plainOpen)
		if err != nil {
			t.Fatal(err)
		}
		s.Ask()
		time.Sleep(100 * time.Millisecond)
		s.Abort()
		for range 5 {
			x.open(newSink()) // it would wait for ever
		}
	})
}

func TestAPacedStreamSlowsNoOther(t *testing.T) {
	inBubble(t, func(x *fabric) {
		paced, _ := x.open(newSink())
		free, err := paced.t.Open(plainOpen)
		if err != nil || free.Await(x.t.Context()) != nil {
			t.Fatal(err)
		}
		paced.SetPace(100_000)
		began := x.now()
		var took [2]time.Duration
		var both sync.WaitGroup
		for i, s := range []*Stream{paced, free} {
			both.Go(func() { _ = s.Early(make([]byte, 500_000)); took[i] = x.now() - began })
		}
		both.Wait()
		if took[0] < 4900*time.Millisecond || took[0] > 5*time.Second || took[1] != 0 {
			t.Errorf("500 kB took %s at 100 kB/s, and %s without a pace", took[0], took[1])
		}
	})
}

func TestOneLentTunnelServesAllWhoWait(t *testing.T) {
	inBubble(t, func(x *fabric) {
		x.path.PeerBeats(&Tunnel{})
		x.stallAll()
		time.Sleep(10 * time.Second)
		lent, end := x.lent()
		defer end()
		time.AfterFunc(DefaultPathConfig().DialTimeout/2, func() { x.path.Adopt(lent) })
		if failed := x.burst(100); failed != 0 || len(lent.Streams()) != 100 {
			t.Errorf("%d clients failed, and %d are on the tunnel", failed, len(lent.Streams()))
		}
	})
}
