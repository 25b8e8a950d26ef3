// Package pool keeps the data tunnels to one peer gateway, and picks one for each stream.
//
// It owns which tunnel a stream takes, the line of those who find none, and how many tunnels there
// are. It leaves to others how one is dialled and whether the peer lives.
//
// All methods may be called from any goroutine. The pool calls its Deps and its tunnels' Idle and
// Load under its lock.
//
// Invariants:
//  1. A stream takes an empty tunnel, else the quietest shared one. It waits only if there is neither.
//  2. Those who wait are served in the order of their arrival.
//  3. A tunnel that the peer has dialled is taken only while the path is not up.
package pool

import (
	"context"
	"errors"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// The reasons why a pool has no tunnel to give.
var (
	ErrDown   = errors.New("path to the peer gateway is down")
	ErrFull   = errors.New("too many tunnels to the peer gateway")
	ErrClosed = errors.New("tunnel is closed")
)

// Config bounds a pool.
type Config struct {
	// MaxIdle bounds the empty tunnels, MaxTunnels all that we dial. Once MaxShared of them are shared
	// ones, none is dialled ahead of demand.
	MaxIdle, MaxTunnels, MaxShared int
	// BorrowTimeout is how long a stream waits for a tunnel from a peer that we cannot dial.
	BorrowTimeout time.Duration
}

// Deps are what a pool works with.
type Deps[T Tunnel] struct {
	// Dial makes a tunnel, of whose end Forget is told. It is called without the lock.
	Dial func(context.Context) (T, error)
	// Parallel is how many dials may be under way, and Backoff the pause after one has failed.
	Parallel func() int
	Backoff  func() time.Duration
	// Warm is how many empty tunnels are wanted at least.
	Warm func() int
	// Streams is how many streams the path carries or is about to.
	Streams func() int
	// Draining says that the peer is going, Reaches that it has connections to us.
	Draining, Reaches func() bool
	// Lagging says that either gateway is short of CPU; nil is never.
	Lagging func() bool
	// Now is a monotonic clock.
	Now func() time.Duration
}

// Pool is the data tunnels to one peer gateway.
type Pool[T Tunnel] struct {
	cfg  Config
	deps Deps[T]
	work sync.WaitGroup // dials

	mu        sync.Mutex
	ctx       context.Context // from Start until Stop; else nil
	state     table.PathState
	up        context.Context // ends when the path goes down
	goDown    context.CancelCauseFunc
	retired   bool
	own, lent stock[T]    // dialled by us, and by the peer
	waiting   []waiter[T] // for a dial of ours
	borrowers []chan T    // for one of the peer's; sent to once, by who removes it; buffer 1
	size      size
}

// New returns a pool that dials from Start on.
func New[T Tunnel](cfg Config, deps Deps[T]) *Pool[T] {
	p := &Pool[T]{cfg: cfg, deps: deps, state: table.PathUnknown}
	p.up, p.goDown = context.WithCancelCause(context.Background())
	return p
}

// Start lets the pool dial, within ctx.
func (p *Pool[T]) Start(ctx context.Context) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.ctx = ctx
}

// Stop ends all waits with ErrClosed, and returns when no dial is under way. Start's context has ended.
func (p *Pool[T]) Stop() {
	p.mu.Lock()
	p.ctx, p.own, p.lent = nil, stock[T]{}, stock[T]{}
	p.giveUp(p.deps.Now(), ErrClosed)
	p.mu.Unlock()
	p.work.Wait()
}

// SetState takes the path's new state. When that is Down, the caller gives up the tunnels that we have dialled.
func (p *Pool[T]) SetState(state table.PathState) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.state = state
	switch state {
	case table.PathDown:
		p.own = stock[T]{}
		p.goDown(ErrDown)
		p.giveUp(p.deps.Now(), ErrDown)
	case table.PathUp:
		p.up, p.goDown = context.WithCancelCause(context.Background())
	}
}

// Counts is a pool at one moment, without the tunnels that the peer has dialled.
type Counts struct {
	Waiting int // streams
	Idle    int // empty tunnels
	Shared  int // tunnels that take further streams, empty or not
	Dialled int // all, those that are being dialled included
}

// Counts returns a snapshot.
func (p *Pool[T]) Counts() Counts {
	p.mu.Lock()
	defer p.mu.Unlock()
	return Counts{Waiting: len(p.waiting), Idle: len(p.own.empty), Shared: len(p.own.shared), Dialled: p.size.dialled}
}

// Release takes a tunnel of ours that has become empty: for the stream that has waited longest, or for later.
func (p *Pool[T]) Release(t T) {
	p.mu.Lock()
	usable := p.ctx != nil && t.Idle()
	keep := usable && !p.retired && len(p.own.empty) < p.cfg.MaxIdle
	_, shared := t.Load()
	switch {
	case usable && len(p.waiting) > 0:
		keep = true
		p.give(claim[T]{tunnel: t})
	case keep:
		p.own.addEmpty(t)
	case !usable && (shared || t.Busy()): // another stream has taken it already, and will bring it back
		keep = true
	}
	p.mu.Unlock()
	if !keep {
		t.Retire()
	}
}

// Greeted takes a tunnel of ours whose peer has said HELLO. If it is a shared one, nobody waits any more.
func (p *Pool[T]) Greeted(t T) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.ctx != nil && p.own.addShared(t) {
		for len(p.waiting) > 0 {
			p.give(claim[T]{tunnel: t, warm: true})
		}
	}
}

// Withdraw takes out a tunnel of either end that takes no more streams.
func (p *Pool[T]) Withdraw(t T) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.own.remove(t)
	p.lent.remove(t)
}

// Forget is told once of the end of each tunnel that Deps.Dial has made.
func (p *Pool[T]) Forget(t T) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.own.remove(t)
	p.size.dialled--
}
