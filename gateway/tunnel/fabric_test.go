package tunnel

import (
	"context"
	"errors"
	"io"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// fabric is a peer gateway in memory, inside a synctest bubble: time is virtual, and
// each connection to it can be stalled by itself, as a lost flow is.
type fabric struct {
	t     *testing.T
	path  *Path
	start time.Time
	local func() Local // what the peer serves streams with
	// ours is the path's, theirs the peer's.
	ours, theirs *Budget
	changes      []string // only read when the bubble is still
	// handshake is what the peer does for each connection; nil costs it nothing.
	handshake func(context.Context) error
	// starved makes each piece of a transfer wait for longestTurn at our end.
	starved atomic.Bool

	mu      sync.Mutex
	refuse  error
	drains  bool // the peer says DRAIN on each new connection, before anything else is done
	full    bool // the peer closes each new connection after the handshake
	dials   int
	conns   []*pipe // from the peer's side, in the order of their dials
	working sync.WaitGroup
}

// pipe is one connection; a stalled one swallows what is written, both ways.
type pipe struct {
	purpose Purpose
	near    net.Conn
	far     *Tunnel
	stalled chan struct{}
	stall   func()
	pings   atomic.Int64 // that the path has sent
}

// end is one end of a pipe.
type end struct {
	net.Conn
	stalled chan struct{}
	pings   *atomic.Int64 // nil is that nobody counts
}

func (e end) Write(p []byte) (int, error) {
	if e.pings != nil && Type(p[0]) == TypePing {
		e.pings.Add(1)
	}
	select {
	case <-e.stalled:
		return len(p), nil
	default:
		return e.Conn.Write(p)
	}
}

func newBudget() *Budget { return NewBudget(func() int64 { return 64 << 20 }) }

// inBubble runs f with a path that is up.
func inBubble(t *testing.T, f func(*fabric)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		x := &fabric{t: t, start: time.Now(), local: func() Local { return newSink() }, ours: newBudget(), theirs: newBudget()}
		cfg := DefaultPathConfig()
		cfg.Instance, cfg.Cluster = "gw", "us"
		x.path = NewPath(Key{Cluster: "peer", Instance: "gw"}, cfg, PathDeps{
			Dial: x.dial, OnOpen: func(in *Incoming) { _ = in.Nack(Refused) }, Now: x.now, Budget: x.ours, CPU: pacedCPU{starved: &x.starved},
			OnChange: func(_ Key, s table.PathState, cause string) { x.changes = append(x.changes, string(s)+" "+cause) },
		})
		ctx, cancel := context.WithCancel(t.Context())
		done := make(chan struct{})
		go func() { _ = x.path.Run(ctx); close(done) }()
		time.Sleep(time.Second)
		synctest.Wait()
		if v := x.path.View(); v.State != table.PathUp || v.Idle != 2 {
			t.Fatalf("the path is %s with %d warm tunnels", v.State, v.Idle)
		}
		f(x)
		cancel()
		<-done
		x.mu.Lock()
		conns := x.conns
		x.mu.Unlock()
		for _, c := range conns {
			c.far.Close(ErrClosed)
		}
		x.working.Wait()
		synctest.Wait() // whoever has closed a tunnel may still be ending its streams
		if n := x.ours.Promised(); n != 0 {
			t.Errorf("credit for %d bytes is left after the last stream", n)
		}
	})
}

func (x *fabric) now() time.Duration { return time.Since(x.start) + time.Second }

const oneWay = 10 * time.Millisecond

func (x *fabric) dial(ctx context.Context, _ Key) (net.Conn, error) {
	x.mu.Lock()
	x.dials++
	refuse, full := x.refuse, x.full
	x.mu.Unlock()
	if !wait(ctx, 2*oneWay) {
		return nil, ctx.Err()
	}
	if refuse != nil {
		return nil, refuse
	}
	if x.handshake != nil {
		if err := x.handshake(ctx); err != nil {
			return nil, err
		}
	}
	near, far := net.Pipe()
	if full {
		_ = far.Close()
		return near, nil
	}
	c := &pipe{near: near, stalled: make(chan struct{})}
	c.stall = sync.OnceFunc(func() { close(c.stalled) })
	c.far = New(end{far, c.stalled, nil}, Config{Instance: "gw", Cluster: "peer", Peer: "us", Budget: x.theirs}, Hooks{
		OnHello: func(_ *Tunnel, h Hello) { x.mu.Lock(); c.purpose = h.Purpose; x.mu.Unlock() },
		OnOpen: func(in *Incoming) {
			if in.Accept(0) == nil {
				_, _ = in.Relay(x.local())
			}
		},
	}, x.now)
	x.mu.Lock()
	x.conns = append(x.conns, c)
	x.mu.Unlock()
	x.working.Go(func() { _ = c.far.Run(context.Background()) })
	if x.drains {
		c.far.Drain()
	}
	return end{near, c.stalled, &c.pings}, nil
}

// live lists the connections of one purpose that stand.
func (x *fabric) live(p Purpose) []*pipe {
	x.mu.Lock()
	defer x.mu.Unlock()
	var out []*pipe
	for _, c := range x.conns {
		select {
		case <-c.stalled:
			continue
		default:
		}
		if c.purpose == p && c.far.Err() == nil {
			out = append(out, c)
		}
	}
	return out
}

// idle lists the path's data tunnels that carry nothing.
func (x *fabric) idle() []*Tunnel {
	return slices.DeleteFunc(x.path.dialled.appendTo(nil), func(t *Tunnel) bool { return t.cfg.Purpose != ForData || !t.Idle() })
}

// loseTunnels closes all data tunnels, so that the next stream has to wait for a dial.
func (x *fabric) loseTunnels() {
	for _, c := range x.live(ForData) {
		c.far.Close(ErrClosed)
	}
	synctest.Wait()
}

// stallAll stalls all that stands or is being dialled: the way is dead.
func (x *fabric) stallAll() {
	x.setRefuse(errRefused)
	time.Sleep(3 * oneWay)
	synctest.Wait()
	for _, c := range slices.Concat(x.live(ForBeats), x.live(ForData)) {
		c.stall()
	}
}

func (x *fabric) setRefuse(err error) {
	x.mu.Lock()
	defer x.mu.Unlock()
	x.refuse = err
}

var errRefused = errors.New("connection refused")

// open opens a stream with local at our end, and returns its connection.
func (x *fabric) open(local Local) (*Stream, *pipe) {
	x.t.Helper()
	s, _, err := x.path.Open(x.t.Context(), Open{Port: sampleOpen.Port, Budget: time.Second})
	if err != nil {
		x.t.Fatal(err)
	}
	if err := s.Await(x.t.Context()); err != nil {
		x.t.Fatal(err)
	}
	x.working.Go(func() { _, _ = s.Relay(local) })
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, c := range x.conns {
		if e, ok := s.t.conn.(end); ok && e.Conn == c.near {
			return s, c
		}
	}
	x.t.Fatal("the stream's connection is not known")
	return nil, nil
}

// sink is a local end that says nothing and takes everything, or, once it is shut,
// nothing.
type sink struct {
	closed chan struct{}
	once   sync.Once
	shut   chan struct{} // closed: takes nothing more; nil never
	feed   chan []byte   // what it says; nil is nothing
}

func newSink() *sink { return &sink{closed: make(chan struct{})} }

func (s *sink) Read(p []byte) (int, error) {
	select {
	case b := <-s.feed:
		return copy(p, b), nil
	case <-s.closed:
		return 0, io.ErrClosedPipe
	}
}

func (s *sink) Write(p []byte) (int, error) {
	if s.shut != nil {
		select {
		case <-s.shut:
		case <-s.closed:
			return 0, io.ErrClosedPipe
		}
	}
	return len(p), nil
}

func (s *sink) CloseWrite() error { return nil }
func (s *sink) Close() error      { s.once.Do(func() { close(s.closed) }); return nil }

// wait is false when ctx has ended first.
func wait(ctx context.Context, d time.Duration) bool {
	timer := time.NewTimer(d)
	defer timer.Stop()
	select {
	case <-ctx.Done():
		return false
	case <-timer.C:
		return true
	}
}
