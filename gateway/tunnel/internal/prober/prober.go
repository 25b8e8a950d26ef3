// Package prober finds out whether one peer gateway can be reached, by heartbeats on two connections
// of their own.
//
// It owns the verdict on a path, its round-trip time, loss and degradation, and what the peer's own
// heartbeats say of it. It leaves dialling and the data tunnels to others.
//
// All methods may be called from any goroutine. Deps.Changed is called for one change at a time, and
// may call them too.
//
// Invariants:
//  1. A path is Up only with a proof: two PONGs on a connection dialled since it was last down.
//  2. A path is Down when two independent connections are silent, or one is and a fresh dial has
//     failed. While any connection answers, it is not.
//  3. A heartbeat connection that is silent by itself is replaced.
//  4. One stall, however long, is one late probe on each connection, and degrades no path.
package prober

import (
	"context"
	"errors"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/dialer"
)

// heartbeats is how many independent connections witness a path.
const heartbeats = 2

// Config times the heartbeats; tunnel.PathConfig explains the fields.
type Config struct {
	Interval, IdleInterval, Silence, JitterMax time.Duration
	// Group is hashed to the moment of the interval at which heartbeats go out.
	Group string
}

// Pace is how closely a path is watched.
type Pace uint8

// The paces.
const (
	Fast   Pace = iota // both connections ping in every Interval
	Idle               // they take turns, one in every IdleInterval
	Sparse             // every other idle heartbeat is left out
)

// Conn is a connection for heartbeats that we have dialled. Its times are on Deps.Now.
type Conn interface {
	// Run reads it until it ends. It returns nil if its owner has ended it on purpose.
	Run(context.Context) error
	Close(cause error)
	Ping()
	// LastPong is when the last PONG came, and Echoed when the PING was sent that it answers.
	LastPong() time.Duration
	Echoed() time.Duration
	Socket() net.Conn
}

// Events are what a Conn tells from its reader.
type Events struct {
	Pong  func(rtt time.Duration)
	Drain func()
}

// Deps are what a prober works with.
type Deps struct {
	Connect func(context.Context, Events) (Conn, error)
	// Measure returns how long a dial with a long timeout has taken.
	Measure func(context.Context) (time.Duration, error)
	// Backoff is the wait after so many failed dials.
	Backoff func(failures int) time.Duration
	// Untrusted says whether a dial's error is about identity; nil is never.
	Untrusted func(error) bool
	// Pace takes no lock.
	Pace func() Pace
	// AskOthers pings the data tunnels, whose answers Heard is told of.
	AskOthers func()
	// Changed is told when the state has changed, or whether the peer drains.
	Changed func(was, is table.PathState, cause string)
	// Bulk says whether our own bulk transfers may fill the path's queue.
	Bulk func() bool
	// Compare is told after each probe while the path is degraded, or may soon be.
	Compare func()
	// Degraded is told when the path has become degraded, or has recovered: the evidence is zero then.
	Degraded func(federation.Degradation)
	// Lag is how much of a round trip may be due to gateways that are short of CPU; nil is nothing.
	Lag func() time.Duration
	// Wake is told when Sole may have become true.
	Wake func()
	// Now is a monotonic clock.
	Now func() time.Duration
}

// Prober watches one path.
type Prober struct {
	cfg     Config
	deps    Deps
	timing  timing
	watches [heartbeats]atomic.Pointer[watch] // over the connections that stand
	again   [heartbeats]chan struct{}         // from Retry to each loop; buffer 1, full = already told
	work    sync.WaitGroup                    // what Run has started

	// changing is held from a change until Deps.Changed has returned. It is taken before mu.
	changing sync.Mutex
	// state repeats status.State, which each call asks for several times. It is nil until the first verdict.
	state atomic.Pointer[table.PathState]

	mu        sync.Mutex
	running   bool
	status    Status // without what timing and loss have
	witnesses [heartbeats]witness
	doubted   bool          // a timer will look again whether silence has become death
	stays     time.Duration // when the latest connection began whose peer did not say that it is going
	loss      lossMeter
	grade     grade
	peer      peerSide
}

// Status is a path as heartbeats show it; tunnel.View explains the fields.
type Status struct {
	State                            table.PathState
	Cause, Trust                     string
	Refused, Hung, Unheard, Draining bool
	RTT, Jitter, Silence             time.Duration
	Loss, RecentLoss                 float64
	Degraded                         federation.Degradation
	Quality, Better                  Quality
	LastLate                         LastLate
}

// New returns a prober; Run makes it dial.
func New(cfg Config, deps Deps) *Prober {
	if deps.Lag == nil {
		deps.Lag = func() time.Duration { return 0 }
	}
	p := &Prober{cfg: cfg, deps: deps, status: Status{State: table.PathUnknown}}
	p.timing.init(cfg.Group, deps.Now())
	for i := range p.again {
		p.again[i] = make(chan struct{}, 1)
	}
	return p
}

// Run keeps the heartbeats going until ctx ends.
func (p *Prober) Run(ctx context.Context) {
	p.setRunning(true)
	defer p.setRunning(false)
	p.work.Go(func() { p.loop(ctx, 1) })
	p.loop(ctx, 0)
	p.work.Wait()
}

func (p *Prober) setRunning(running bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.running = running
}

// Status returns a snapshot.
func (p *Prober) Status() Status {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.status
	s.RTT, s.Jitter, s.Silence, s.Loss = p.RTT(), time.Duration(p.timing.jitter.Load()), p.silence(), p.loss.ratio()
	if s.Quality = Unmeasured; s.State == table.PathUp {
		s.Degraded, s.Quality, s.Better = p.grade.result()
		s.LastLate, s.RecentLoss = p.grade.lastLate(), p.grade.loss.ratio()
	}
	return s
}

// State is the verdict on the path.
func (p *Prober) State() table.PathState {
	if state := p.state.Load(); state != nil {
		return *state
	}
	return table.PathUnknown
}

func (p *Prober) up() bool { return p.State() == table.PathUp }

// Alive says whether the path is up, and has been heard within its timeout.
func (p *Prober) Alive() bool { return p.up() && p.silence() < p.Timeout() }

// Retry dials a path that is not up at once, instead of after its back-off. A dial that is under way
// goes on, and is repeated at once if it fails.
func (p *Prober) Retry() {
	if p.State() == table.PathUp {
		return
	}
	for _, c := range p.again {
		select {
		case c <- struct{}{}:
		default:
		}
	}
}

// Hasten makes the heartbeats look at their pace anew.
func (p *Prober) Hasten() {
	for i := range p.watches {
		if w := p.watches[i].Load(); w != nil {
			w.hasten()
		}
	}
}

// Draining says whether the peer has said that it is going.
func (p *Prober) Draining() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.status.Draining
}

// Drained takes the peer's DRAIN on a connection that began at born. It means nothing if a later
// connection has found another process at the address.
func (p *Prober) Drained(born time.Duration) {
	p.setDraining(func() bool { return p.status.Draining || born >= p.stays })
}

// staying is told of a heartbeat connection, since born, whose peer takes new streams.
func (p *Prober) staying(born time.Duration) {
	p.setDraining(func() bool { p.stays = max(p.stays, born); return false })
}

// setDraining takes the answer of decide, which is called under the lock.
func (p *Prober) setDraining(decide func() bool) {
	p.changing.Lock()
	defer p.changing.Unlock()
	p.mu.Lock()
	was := p.status
	p.status.Draining = decide()
	changed := p.status.Draining != was.Draining
	p.mu.Unlock()
	if changed {
		p.deps.Changed(was.State, was.State, was.Cause)
	}
}

// loop keeps connection i: it dials it, and dials it again when it has ended.
func (p *Prober) loop(ctx context.Context, i int) {
	for failures := 0; ctx.Err() == nil; {
		if p.connect(ctx, i) > UpAfter {
			failures = 0 // it has lived: find out at once whether the peer does
			continue
		}
		timer := time.NewTimer(p.deps.Backoff(failures))
		select {
		case <-ctx.Done():
		case <-p.again[i]:
		case <-timer.C:
		}
		timer.Stop()
		failures++
	}
}

// connect is the life of one connection, which is read here. It returns how many PONGs came.
func (p *Prober) connect(ctx context.Context, i int) (pongs int64) {
	w, began, allowed := &watch{prober: p, i: i}, p.deps.Now(), p.timing.dialTook.Load()
	conn, err := p.deps.Connect(ctx, Events{Pong: w.answered, Drain: func() { w.drained.Store(true); p.setDraining(func() bool { return true }) }})
	if err != nil {
		p.note(i, witness{failed, "dialing: " + err.Error()}, err)
		if _, late := errors.AsType[*dialer.TimeoutError](err); late {
			p.timing.dialTook.CompareAndSwap(allowed, 0) // allowing for it has not helped
			p.measure(ctx)
		}
		return 0
	}
	p.dialled(p.deps.Now() - began)
	w.begin(conn)
	err = conn.Run(ctx)
	w.end()
	switch pongs = w.pongs.Load(); {
	case err == nil, ctx.Err() != nil, errors.Is(err, errSilent):
	case pongs == 0: // in TLS 1.3 the peer's refusal comes after our handshake
		p.note(i, witness{failed, "dialing: " + err.Error()}, err)
	default:
		p.note(i, witness{lost, "connection lost: " + err.Error()}, err)
	}
	return pongs
}
