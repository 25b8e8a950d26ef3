package tunnel

import (
	"encoding/binary"
	"errors"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/mux"
)

const longRoundTrip = 66 * time.Millisecond

// countedWrites counts the writes to a connection.
type countedWrites struct {
	net.Conn
	n *atomic.Int64
}

func (c countedWrites) Write(p []byte) (int, error) {
	c.n.Add(1)
	return c.Conn.Write(p)
}

// longLink is one tunnel of 66 ms in virtual time. A request begins with its own length and its response's.
type longLink struct {
	t            *testing.T
	near         *Tunnel
	ours, theirs *Budget
	writes       atomic.Int64 // of both ends
	think        time.Duration
}

// overLongLink runs f, and checks that the tunnel's end leaves no credit behind.
func overLongLink(t *testing.T, f func(*longLink)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		l, began := &longLink{t: t, ours: newBudget(), theirs: newBudget()}, time.Now()
		now := func() time.Duration { return time.Since(began) + time.Second }
		there, back := newLane(1, 0, longRoundTrip/2), newLane(2, 0, longRoundTrip/2)
		conn := func(in, out *lane) net.Conn {
			return countedWrites{&lossy{in: in, out: out, done: make(chan struct{})}, &l.writes}
		}
		l.near = New(conn(back, there), Config{Dialer: true, Instance: "gw", Cluster: "us", Peer: "eu", Budget: l.ours}, Hooks{}, now)
		far := New(conn(there, back), Config{Instance: "gw", Cluster: "eu", Peer: "us", Budget: l.theirs}, Hooks{OnOpen: l.serve}, now)
		var work sync.WaitGroup
		work.Go(func() { _ = l.near.Run(t.Context()) })
		work.Go(func() { _ = far.Run(t.Context()) })
		time.Sleep(longRoundTrip)
		f(l)
		l.near.Close(ErrClosed)
		work.Wait()
		time.Sleep(closeWait)
		if l.ours.Promised()+l.theirs.Promised()+l.ours.Lent()+l.theirs.Lent() != 0 {
			t.Errorf("%d and %d bytes stay lent", l.ours.Lent(), l.theirs.Lent())
		}
	})
}

func (l *longLink) serve(in *Incoming) {
	c, err := in.Conn()
	var head [8]byte
	if err != nil || in.Accept(0) != nil {
		return
	}
	if _, err := io.ReadFull(c, head[:]); err != nil {
		return
	}
	_, _ = io.CopyN(io.Discard, c, int64(binary.BigEndian.Uint32(head[:]))-8)
	time.Sleep(l.think)
	_, _ = c.WriteMore(make([]byte, binary.BigEndian.Uint32(head[4:])))
	_ = c.CloseWrite()
	<-in.Done()
}

func (l *longLink) open(upload, download int) (*Stream, *Conn) {
	l.t.Helper()
	o := requestOpen
	o.Budget, o.EarlyData, o.Upload, o.Download = time.Minute, true, int64(upload), int64(download)
	o.HTTP.Complete = upload <= mux.BaseWindow
	s, err := l.near.Open(o)
	if err != nil {
		l.t.Fatal(err)
	}
	c, _ := s.Conn()
	request := make([]byte, upload)
	binary.BigEndian.PutUint32(request, uint32(upload))
	binary.BigEndian.PutUint32(request[4:], uint32(download))
	if _, err := c.Write(request); err != nil {
		l.t.Fatal(err)
	}
	return s, c
}

// exchange returns how many round trips a request and its response take.
func (l *longLink) exchange(upload, download int) float64 {
	l.t.Helper()
	began := time.Now()
	s, c := l.open(upload, download)
	if n, err := io.Copy(io.Discard, c); err != nil || n != int64(download) {
		l.t.Fatalf("%d of %d bytes: %v", n, download, err)
	}
	took := time.Since(began)
	_ = c.Close()
	if <-s.Done(); s.Err() != nil {
		l.t.Errorf("the stream ends with %v", s.Err())
	}
	return float64(took) / float64(longRoundTrip)
}

func TestARepeatedMessageTakesOneRoundTrip(t *testing.T) {
	for _, size := range []int{1 << 10, mux.BaseWindow + 1, 50 << 10, 1 << 20, mux.MaxExpected} {
		overLongLink(t, func(l *longLink) {
			if trips := l.exchange(100, size); trips > 1.05 {
				t.Errorf("a response of %d bytes takes %.2f round trips", size, trips)
			}
			for i := range 5 {
				if trips := l.exchange(size, 100); trips > 2.05 || i > 0 && trips > 1.05 {
					t.Errorf("request %d of %d bytes takes %.2f round trips", i+1, size, trips)
				}
			}
		})
	}
}

func TestASmallRequestIsOneWriteEachWay(t *testing.T) {
	overLongLink(t, func(l *longLink) {
		before := l.writes.Load()
		for range 10 {
			l.exchange(100, 1<<10)
			time.Sleep(time.Second)
		}
		if n := l.writes.Load() - before; n != 20 || !l.near.Idle() || l.theirs.Promised() != 0 {
			t.Errorf("10 requests take %d writes, and leave credit for %d bytes", n, l.theirs.Promised())
		}
	})
}

func TestASlowResponseDoesNotHoldBackTheAcceptance(t *testing.T) {
	overLongLink(t, func(l *longLink) {
		l.think = time.Second
		began := time.Now()
		s, c := l.open(100, 100)
		if err := s.Await(l.t.Context()); err != nil || time.Since(began) > longRoundTrip+3*time.Millisecond {
			t.Errorf("accepted after %s: %v", time.Since(began), err)
		}
		_, _ = io.Copy(io.Discard, c)
	})
}

func TestAnUnusedReserveIsGivenBack(t *testing.T) {
	overLongLink(t, func(l *longLink) {
		l.exchange(1<<20, 100)
		for sweep := range 2 * reserveSweeps {
			if time.Sleep(time.Second); l.theirs.Lent() < 1<<20 {
				t.Fatalf("after %d sweeps the reserve is %d bytes", sweep, l.theirs.Lent())
			}
			l.near.tend()
		}
		if time.Sleep(time.Second); l.theirs.Lent() != 0 {
			t.Errorf("%d bytes stay lent", l.theirs.Lent())
		}
	})
}

func TestSmallClaimsDoNotKeepALargeReserve(t *testing.T) {
	overLongLink(t, func(l *longLink) {
		l.exchange(mux.MaxExpected, 100)
		for sweep := range 4 * reserveSweeps {
			if trips := l.exchange(50<<10, 100); trips > 1.05 {
				t.Errorf("after %d sweeps a request takes %.2f round trips", sweep, trips)
			}
			time.Sleep(time.Second)
			l.near.tend()
		}
		if time.Sleep(time.Second); l.theirs.Lent() > 100<<10 {
			t.Errorf("requests of 50 KiB keep a reserve of %d bytes", l.theirs.Lent())
		}
	})
}

func TestAnAcceptedStreamHoldsNoClaim(t *testing.T) {
	overLongLink(t, func(l *longLink) {
		l.exchange(1<<20, 100)
		l.think = time.Second
		s, c := l.open(1<<20, 100)
		if time.Sleep(2 * longRoundTrip); !s.accepted() || l.ours.Lent() > 64<<10 {
			t.Errorf("accepted: %t; the opener has lent %d bytes", s.accepted(), l.ours.Lent())
		}
		_, _ = io.Copy(io.Discard, c)
	})
}

func TestAPeerCannotTakeMoreThanItsReserve(t *testing.T) {
	claim := requestOpen
	claim.Upload, claim.claim = 1<<20, 1
	for name, s := range map[string]script{
		"a claim":   newScript().frame(TypeOpen, 1, claim.Append(nil)),
		"a release": appendCount(newScript(), TypeRelease, 0, 1),
	} {
		if err := play(t, s, true, neverAnswer); !errors.Is(err, errProtocol) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestABusyPathKeepsATunnelForEachStream(t *testing.T) {
	const streams = 32
	inBubble(t, func(x *fabric) {
		for round := range 2 {
			on := map[*Tunnel]*Stream{}
			var all []*Stream
			for range streams {
				s := x.connect(plainOpen).Stream()
				on[s.t], all = s, append(all, s)
			}
			time.Sleep(time.Second)
			if n := x.path.View().Shared; n < streams || n > streams+8 || round > 0 && len(on) != streams {
				x.t.Errorf("round %d: %d streams use %d of %d tunnels", round, streams, len(on), n)
			}
			for _, s := range all {
				s.Abort()
			}
			time.Sleep(time.Second)
		}
		if time.Sleep(5 * time.Minute); x.path.View().Shared > 2 {
			x.t.Errorf("%d tunnels stay", x.path.View().Shared)
		}
	})
}
