package tunnel

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/process/worker"
	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/mux"
	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/pool"
	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/tcpinfo"
)

// helloTimeout bounds how long the peer's HELLO may take after the handshake.
const helloTimeout = 5 * time.Second

// The reasons why a tunnel or a stream ends that callers may want to tell apart.
var (
	ErrClosed  = pool.ErrClosed
	ErrReset   = errors.New("stream was reset by the peer")
	ErrAborted = errors.New("stream was reset by us")
	ErrHello   = errors.New("peer's HELLO does not fit its certificate")
	// ErrOutdated ends a tunnel to a gateway below federation.MinLevel, which could ignore access rules and fences.
	ErrOutdated = errors.New("the peer gateway's release is too old: run `causewayctl upgrade` in its cluster, one release at a time")
	errFlooded  = errors.New("peer sends frames faster than it reads the replies")
)

// Budget is the memory from which a gateway's streams get credit beyond their first 16 KiB.
type Budget = mux.Budget

// NewBudget returns a budget of limit bytes, which may change.
func NewBudget(limit func() int64) *Budget { return mux.NewBudget(limit) }

// Config says what a tunnel is.
type Config struct {
	// Dialer is true at the end that dialled: its stream ids are odd.
	Dialer bool
	// Instance and Cluster are ours, for HELLO.
	Instance string
	Cluster  federation.ClusterName
	Purpose  Purpose
	// Peer is the cluster that the peer's certificate names; its HELLO must agree.
	Peer federation.ClusterName
	// Via is the cluster that relays the tunnel; empty is none.
	Via federation.ClusterName
	// Budget lends its streams credit beyond their first 16 KiB; nil lends none.
	Budget *Budget
	// LossyCongestion is the TCP congestion control for a lossy tunnel on which several streams send bulk, if
	// the kernel allows it. Empty keeps the node's.
	LossyCongestion string
	// Handshake is how long the connection's handshake took. The peer's HELLO may have lain unread for that long.
	Handshake time.Duration
	// KeepSilent is that of its path's configuration.
	KeepSilent time.Duration
	// CPU starts the peer's streams, and has the lag for each PONG; nil is always in time.
	CPU CPU
	// Workers call OnOpen; nil is a new goroutine each time.
	Workers *worker.Pool
}

// Hooks are what a tunnel tells its owner. Any may be nil. None may block, except
// OnOpen, which has a goroutine of its own.
type Hooks struct {
	OnHello func(*Tunnel, Hello)
	// OnOpen serves a stream that the peer opens; it must Accept or Nack it, and the
	// stream ends no later than when it returns. Without it streams are refused.
	OnOpen func(*Incoming)
	// OnIdle is told when the tunnel's last stream has ended.
	OnIdle func(*Tunnel)
	// OnPong is told the round-trip time of each answered PING.
	OnPong  func(*Tunnel, time.Duration)
	OnDrain func(*Tunnel)
	// OnUnknown counts frames of a type that this version does not know.
	OnUnknown func(Type)
}

// Tunnel is one end of a connection between two gateways. Run reads it.
type Tunnel struct {
	cfg   Config
	hooks Hooks
	conn  net.Conn
	in    *bufio.Reader // the reader's
	out   *mux.Writer
	now   func() time.Duration
	born  time.Duration // our clock

	done     chan struct{} // closed when the tunnel has ended; err says why
	hello    chan struct{} // closed by the reader when peer is set
	ponged   chan struct{} // closed by the reader at the first PONG
	work     sync.WaitGroup
	peer     atomic.Pointer[Hello]
	shared   atomic.Bool  // it is a data tunnel, and the peer's HELLO has come; set under mu
	lastPong atomic.Int64 // our clock, 0 = never
	echoed   atomic.Int64 // our clock, when the latest answered PING was sent
	heard    atomic.Int64 // our clock, when the last byte came
	traffic  atomic.Int64 // payload bytes of both directions, halved by each Probe

	// witness is the path that notes its last byte too; nil is none. silentSince is when it was last found silent.
	witness     atomic.Pointer[Path]
	silentSince atomic.Int64
	parkedUntil atomic.Int64 // see park; 0 is not parked

	congestion congestion
	bulk       atomic.Pointer[bulkMeter] // its path's; nil is none

	unheard atomic.Bool // the peer has ended its beat without having got our last answers

	// The reader's: whether HELLO has come, the header in work, and payloads that are short.
	greeted bool
	head    [HeaderLen]byte
	brief   [pongLen + lagLen]byte
	names   openNames

	// mu is taken before the writer's lock, so that a change of state and its frame keep one order.
	// It is never held together with a stream's.
	mu       sync.Mutex
	streams  registry
	leave    leave
	floor    delayFloor
	probe    probe
	reserves reserves
	err      error
}

// New returns a tunnel over an authenticated connection; it sends HELLO with its
// first write. now is a monotonic clock that never runs backwards.
func New(conn net.Conn, cfg Config, hooks Hooks, now func() time.Duration) *Tunnel {
	if cfg.Budget == nil {
		cfg.Budget = NewBudget(func() int64 { return 0 })
	}
	t := &Tunnel{cfg: cfg, hooks: hooks, conn: conn, now: now, born: now(), done: make(chan struct{}), hello: make(chan struct{}), ponged: make(chan struct{})}
	t.streams.ids.Dialer = cfg.Dialer
	t.in = bufio.NewReaderSize(heardReader{t}, readAhead)
	t.out = mux.NewWriter(conn, func(err error) { t.Close(fmt.Errorf("writing to the tunnel: %w", err)) })
	hello := Hello{Version: Version, Purpose: cfg.Purpose, Sent: now(), Instance: cfg.Instance, Cluster: cfg.Cluster, Level: federation.CurrentLevel}
	t.out.Queue(AppendFrame(nil, TypeHello, 0, hello.Append(nil)))
	return t
}

// Conn is the connection under the tunnel, for those who ask whom it proved; it
// must not be read or written.
func (t *Tunnel) Conn() net.Conn { return t.conn }

// Run reads the tunnel until it ends, and returns why; io.EOF is a clean end.
func (t *Tunnel) Run(ctx context.Context) error {
	stop := context.AfterFunc(ctx, func() { t.Close(context.Cause(ctx)); t.abortFinishing() })
	defer stop()
	t.out.FlushSoon(false)
	t.ended(t.read())
	t.work.Wait()
	t.out.Wait()
	return t.Err()
}

// Done is closed when the tunnel has ended.
func (t *Tunnel) Done() <-chan struct{} { return t.done }

// Err says why the tunnel has ended; nil while it lives.
func (t *Tunnel) Err() error {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.err
}

// Peer is the peer's HELLO; false until it has come.
func (t *Tunnel) Peer() (Hello, bool) {
	if h := t.peer.Load(); h != nil {
		return *h, true
	}
	return Hello{}, false
}

// Age is how long ago the tunnel's handshake was.
func (t *Tunnel) Age() time.Duration { return t.now() - t.born }

// Close ends the tunnel at once, without waiting for the peer; the streams on it are
// reset at both ends. The first cause is kept.
func (t *Tunnel) Close(cause error) {
	t.mu.Lock()
	for _, s := range t.shut(cause) {
		s.end(t.err)
	}
}

// ended closes a tunnel that can be read no further. Its streams first get what has come for them.
func (t *Tunnel) ended(cause error) {
	// A peer that beats fast gives up before its kernel repeats anything; but its goodbye says what
	// it has got of ours.
	if h, _ := t.Peer(); h.Purpose == ForBeats && errors.Is(cause, io.EOF) {
		t.unheard.Store(tcpinfo.Missed(t.conn))
	}
	t.mu.Lock()
	for _, s := range t.shut(cause) {
		s.fail(t.err)
	}
}

// shut closes the connection and returns the streams that were on it. The caller holds the lock,
// which it gives up; t.err does not change afterwards.
func (t *Tunnel) shut(cause error) []*Stream {
	if t.err != nil {
		t.mu.Unlock()
		return nil
	}
	t.err = cmp.Or(t.leave.fate, cause, ErrClosed)
	streams := t.streams.takeAll()
	t.reserves.granted.Close(t.cfg.Budget)
	t.out.Close(t.err) // under the lock: Run may see t.err next, and wait for the writer
	close(t.done)
	t.mu.Unlock()
	_ = tcpinfo.Below(t.conn).Close()
	return streams
}

// Idle says whether the tunnel carries no stream, and would take one.
func (t *Tunnel) Idle() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.streams.byID) == 0 && t.refusal() == nil
}

// Shared says whether the tunnel takes many streams at once: it is a data tunnel, and the peer's HELLO has come.
func (t *Tunnel) Shared() bool { return t.shared.Load() }

// Streams are those on the tunnel now, of either direction.
func (t *Tunnel) Streams() []*Stream {
	t.mu.Lock()
	defer t.mu.Unlock()
	return slices.Collect(maps.Values(t.streams.byID))
}

// Ping asks for a sign of life; OnPong tells the answer.
func (t *Tunnel) Ping() { t.ping(t.now()) }

func (t *Tunnel) ping(sent time.Duration) {
	var room [HeaderLen + pingLen]byte
	putHeader(room[:], TypePing, 0, pingLen)
	t.queue(appendClock(room[:HeaderLen], sent))
}

// Drain asks the peer to open no more streams here, because this gateway is going.
func (t *Tunnel) Drain() { t.queue(AppendFrame(nil, TypeDrain, 0, nil)) }

// LastPong is when the last PONG came, on the clock given to New; 0 is never.
func (t *Tunnel) LastPong() time.Duration { return time.Duration(t.lastPong.Load()) }

// The bytes that may wait for the wire. They are far more than a peer that reads can cause: one
// stream's OPEN and early data, or the control frames of MaxStreams.
const maxBacklog, maxSharedBacklog = 128 << 10, 2 << 20

// queue sends a control frame with the next write. It never blocks. The caller holds no lock.
func (t *Tunnel) queue(frame []byte) { t.flushSoon(t.out.Queue(frame)) }

// flushSoon sees to the write of what is queued, backlog bytes.
func (t *Tunnel) flushSoon(backlog int) {
	shared := t.shared.Load()
	if backlog > maxSharedBacklog || !shared && backlog > maxBacklog {
		t.Close(errFlooded)
		return
	}
	t.out.FlushSoon(shared)
}

// flushLater leaves what is queued for the frames that are about to follow.
func (t *Tunnel) flushLater(backlog int) {
	if backlog > maxQueuedData {
		t.flushSoon(backlog)
		return
	}
	t.out.FlushLater()
}

// flush writes what a stream has queued. One that is alone on its tunnel does that itself, which is
// cheapest. Among others it leaves it to a goroutine that takes their frames along, and is not held up
// by them.
func (t *Tunnel) flush(s *Stream, backlog int, alone bool) error {
	if !alone {
		t.flushSoon(backlog)
		return nil
	}
	return t.out.Write(nil, s.done)
}

// awaitHello waits for the peer's HELLO.
func (t *Tunnel) awaitHello(ctx context.Context) error {
	select {
	case <-t.hello:
		return nil
	case <-t.done:
		return t.Err()
	case <-ctx.Done():
		return context.Cause(ctx)
	}
}

// confirmLateness corrects the lateness of an OPEN on a tunnel that was slow to start. If this process hung then, HELLO
// has waited as long as OPEN, which therefore looks punctual. A PONG gives a fresh sample. Without one the stream expires.
func (t *Tunnel) confirmLateness(in *Incoming) {
	if t.floor.doubt <= in.Request.Budget || t.lastPong.Load() != 0 && t.LastPong() < in.received {
		return
	}
	t.Ping()
	select {
	case <-t.ponged:
		t.mu.Lock()
		defer t.mu.Unlock()
		in.Lateness = t.floor.late(in.received, in.Request.Sent)
		return
	case <-in.done:
	case <-time.After(in.Request.Budget):
	}
	in.Lateness = t.floor.doubt
}

// ForHeartbeats reports whether either end has dialled the tunnel for heartbeats.
func (t *Tunnel) ForHeartbeats() bool {
	if t.cfg.Dialer {
		return t.cfg.Purpose == ForBeats
	}
	h, _ := t.Peer()
	return h.Purpose == ForBeats
}

// Via is the cluster that relays the tunnel; empty is none.
func (t *Tunnel) Via() federation.ClusterName { return t.cfg.Via }

// CarrierEnds says whether the tunnel lies on another one that waits for its streams to end: the relay's gateway is
// going, or that tunnel's certificates or keys are due for renewal.
func (t *Tunnel) CarrierEnds() bool {
	below, relayed := tcpinfo.Below(t.conn).(*Conn)
	if !relayed {
		return false
	}
	carrier := below.s.t
	carrier.mu.Lock()
	retired := carrier.leave.retired || carrier.leave.peerRetired
	carrier.mu.Unlock()
	return retired || below.s.Leaving()
}

// A link that has become much slower looks like a dead one at first, and new connections over it take several of its
// round trips. So a silent tunnel is kept for a while, and used again if it answers.

// park keeps new streams off a silent tunnel until its next PONG, and postpones its end. It returns false for a tunnel
// that cannot be kept.
func (t *Tunnel) park() bool {
	if t.cfg.KeepSilent == 0 || !t.Shared() {
		return false
	}
	if t.parkedUntil.CompareAndSwap(0, int64(t.now()+t.cfg.KeepSilent)) {
		t.Ping()
	}
	return true
}

func (t *Tunnel) parked() bool { return t.parkedUntil.Load() != 0 }

// retire ends the tunnel without harm to any stream. If it is not shared and carries one, the caller
// tries again later.
func (t *Tunnel) retire(cause error) {
	t.mu.Lock()
	switch {
	case t.shared.Load():
		announced := t.leave.announced
		t.leave.retired, t.leave.announced = true, true
		t.mu.Unlock()
		if !announced {
			t.queue(AppendFrame(nil, TypeGoAway, 0, nil))
		}
	case len(t.streams.byID) == 0:
		t.shut(cause)
	default:
		t.leave.retired = t.cfg.Dialer // whose pool then ends it; an acceptor would race with the next OPEN
		t.mu.Unlock()
	}
}

func (t *Tunnel) onGoAway() {
	t.mu.Lock()
	t.leave.peerRetired = true
	t.mu.Unlock()
	t.closeIfDismissed()
}

// closeIfDismissed closes the sending side of a tunnel that is empty after the peer's GOAWAY.
func (t *Tunnel) closeIfDismissed() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if !t.leave.peerRetired || t.leave.closing || len(t.streams.byID) > 0 || t.err != nil {
		return
	}
	t.leave.closing = true
	t.work.Go(func() { // under the lock: the tunnel's end comes before or after, so Run waits for it
		err := t.out.Finish(ErrClosed)
		if socket, ok := tcpinfo.Below(t.conn).(interface{ CloseWrite() error }); !ok || err != nil || socket.CloseWrite() != nil {
			t.Close(ErrClosed)
		}
	})
}

// emptied is told that the last stream has left.
func (t *Tunnel) emptied() {
	t.closeIfDismissed()
	if t.hooks.OnIdle != nil {
		t.hooks.OnIdle(t)
	}
}

// refusal says why the tunnel takes no stream of ours now; nil is that it does. The caller holds the lock.
func (t *Tunnel) refusal() error {
	switch r := &t.streams; {
	case t.err != nil:
		return t.err
	case t.leave.draining:
		return errDraining
	case t.leave.retired, t.leave.peerRetired, t.leave.fate != nil, r.ids.Exhausted(), t.parked():
		return errBusy
	case r.own >= MaxStreams, len(r.byID) > 0 && !t.shared.Load():
		return errBusy
	}
	return nil
}

// abortFinishing ends the peer's streams that have outlived the tunnel.
func (t *Tunnel) abortFinishing() {
	t.mu.Lock()
	all := slices.Collect(maps.Keys(t.streams.finishing))
	t.mu.Unlock()
	for _, s := range all {
		s.end(ErrAborted)
	}
}

const (
	// maxRelayedShared takes the place of maxShared on a relayed path, where each tunnel counts against the relay's limits.
	maxRelayedShared = 4
	// relayedDials is how many direct dials a relayed one may take as long as: both links may need one first.
	relayedDials = 3
)

// Leaving says whether an error means that the peer gateway takes no more streams on the
// tunnel that was tried. Another process may have its address already: a fresh tunnel tells.
func Leaving(err error) bool {
	var nack *NackError
	return errors.Is(err, errDraining) || errors.As(err, &nack) && nack.Reason == Draining
}
