package tunnel

import (
	"context"
	"errors"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/pool"
	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/prober"
	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/tcpinfo"
)

// dialled are the tunnels that a path has dialled and that stand, those for heartbeats included.
type dialled struct {
	ctx  context.Context // of the path's Run, set before anything is dialled
	work sync.WaitGroup

	mu  sync.Mutex
	all map[*Tunnel]struct{}
}

func (d *dialled) add(t *Tunnel) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if d.all == nil {
		d.all = map[*Tunnel]struct{}{}
	}
	d.all[t] = struct{}{}
}

func (d *dialled) remove(t *Tunnel) {
	d.mu.Lock()
	defer d.mu.Unlock()
	delete(d.all, t)
}

func (d *dialled) len() int {
	d.mu.Lock()
	defer d.mu.Unlock()
	return len(d.all)
}

func (d *dialled) appendTo(to []*Tunnel) []*Tunnel {
	d.mu.Lock()
	defer d.mu.Unlock()
	return slices.AppendSeq(to, maps.Keys(d.all))
}

func (d *dialled) closeAll(cause error) {
	for _, t := range d.appendTo(nil) {
		t.Close(cause)
	}
}

// dial makes a tunnel, which the caller runs and then removes from p.dialled.
func (p *Path) dial(ctx context.Context, purpose Purpose, hooks Hooks) (*Tunnel, error) {
	began := p.deps.Now()
	conn, err := p.dialer.Dial(ctx, purpose == ForData)
	if err == nil && purpose == ForData && p.deps.Reserved != nil && p.deps.Reserved(tcpinfo.Below(conn)) {
		_ = tcpinfo.Below(conn).Close()
		err = errReserved
	}
	p.deps.Metrics.dialled(p.key, purpose, p.deps.Now()-began, err)
	if err != nil {
		return nil, err
	}
	p.prober.Heard(p.deps.Now()) // the handshake is the gateway's own, not its host's
	cfg := Config{Dialer: true, Instance: p.cfg.Instance, Cluster: p.cfg.Cluster, Purpose: purpose, Peer: p.key.Cluster, Via: p.key.Via, CPU: p.deps.CPU}
	if purpose == ForData {
		cfg.Budget, cfg.LossyCongestion, cfg.KeepSilent = p.deps.Budget, p.cfg.LossyCongestion, p.cfg.KeepSilent
	}
	hooks.OnUnknown = p.deps.Metrics.UnknownFrame
	t := New(conn, cfg, hooks, p.deps.Now)
	t.bulk.Store(p.bulk)
	p.witnessedBy(t)
	p.dialled.add(t)
	return t, nil
}

// dialData makes a tunnel for the pool, and runs it.
func (p *Path) dialData(ctx context.Context) (*pooled, error) {
	p.ask() // a path that was cold has something to look after again
	t, err := p.dial(ctx, ForData, Hooks{
		OnHello: func(t *Tunnel, _ Hello) {
			p.dialer.Accepted()
			p.pool.Greeted((*pooled)(t))
		},
		OnOpen:  func(in *Incoming) { p.pool.Lent((*pooled)(in.t)); p.deps.OnOpen(in) },
		OnIdle:  func(t *Tunnel) { p.pool.Release((*pooled)(t)) },
		OnDrain: func(t *Tunnel) { p.prober.Drained(t.born); p.pool.Withdraw((*pooled)(t)) },
		OnPong: func(t *Tunnel, rtt time.Duration) {
			p.prober.Heard(t.LastPong())
			p.prober.Measured(rtt)
			p.unpark(t)
		},
	})
	if err != nil {
		return nil, err
	}
	run := p.dialled.ctx
	p.dialled.work.Go(func() {
		err := t.Run(run)
		if _, greeted := t.Peer(); !greeted && run.Err() == nil && !errors.Is(err, ErrPathDown) {
			p.pool.Pause(p.dialer.Rejected())
		}
		p.dialled.remove(t)
		p.pool.Forget((*pooled)(t))
		p.ask()
	})
	return (*pooled)(t), nil
}

// dialBeats makes a connection for the prober.
func (p *Path) dialBeats(ctx context.Context, tell prober.Events) (prober.Conn, error) {
	t, err := p.dial(ctx, ForBeats, Hooks{
		OnPong:  func(_ *Tunnel, rtt time.Duration) { tell.Pong(rtt) },
		OnDrain: func(*Tunnel) { tell.Drain() },
	})
	if err != nil {
		return nil, err
	}
	return heartbeatConn{(*probed)(t), &p.dialled}, nil
}

// pooled is a Tunnel as the pool sees it.
type pooled Tunnel

func (p *pooled) Idle() bool { return (*Tunnel)(p).Idle() }

func (p *pooled) Retire() {
	if t := (*Tunnel)(p); !t.parked() {
		t.retire(ErrClosed)
	}
}

// streamLoad is what a stream counts for beside the bytes of the last few seconds.
const streamLoad = 16 << 10

func (p *pooled) Busy() bool {
	t := (*Tunnel)(p)
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.streams.byID) > 0
}

func (p *pooled) Load() (load int64, shared bool) {
	t := (*Tunnel)(p)
	if !t.shared.Load() {
		return 0, false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.streams.own >= MaxStreams {
		return pool.Full, true
	}
	return t.traffic.Load() + int64(len(t.streams.byID))*streamLoad, t.refusal() == nil
}

// probed is a Tunnel as the prober sees it.
type probed Tunnel

func (p *probed) Close(cause error)       { (*Tunnel)(p).Close(cause) }
func (p *probed) Ping()                   { (*Tunnel)(p).Ping() }
func (p *probed) LastPong() time.Duration { return time.Duration(p.lastPong.Load()) }
func (p *probed) Echoed() time.Duration   { return time.Duration(p.echoed.Load()) }
func (p *probed) Heard() time.Duration    { return time.Duration(p.heard.Load()) }
func (p *probed) Unheard() bool           { return p.unheard.Load() }
func (p *probed) Socket() net.Conn        { return p.conn }

// heartbeatConn is one of them that we have dialled.
type heartbeatConn struct {
	*probed
	dialled *dialled
}

func (c heartbeatConn) Run(ctx context.Context) error {
	t := (*Tunnel)(c.probed)
	defer c.dialled.remove(t)
	if err := t.Run(ctx); !errors.Is(err, ErrPathDown) && !errors.Is(err, ErrOld) {
		return err
	}
	return nil // the verdict is out already, or it was our own will
}
