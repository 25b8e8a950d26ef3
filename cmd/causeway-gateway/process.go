package main

import (
	"context"
	"log/slog"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"golang.org/x/sync/errgroup"

	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/gateway"
	"github.com/causeway-mesh/causeway/gateway/admin"
	"github.com/causeway-mesh/causeway/gateway/admission"
	"github.com/causeway-mesh/causeway/gateway/process/handover"
	"github.com/causeway-mesh/causeway/gateway/rules/lasttable"
)

// process is a gateway from its start on: first it has only an admin endpoint, and
// waits for its identity.
type process struct {
	options  *options
	cfg      gateway.Config
	listener net.Listener // nothing is accepted on it before there is an identity
	admin    net.Listener
	health   net.Listener       // for the health paths of services; may be nil
	heritage *handover.Heritage // of the process whose place this one takes; may be nil
	log      *slog.Logger
	running  atomic.Pointer[gateway.Gateway] // nil until there is an identity
	settled  chan struct{}                   // closed once there is no predecessor any more
}

// run forwards until ctx ends and the drain is over.
func (p *process) run(ctx context.Context) error {
	source := identity.NewSource()
	source.Expect(expected(p.options))
	dir := identity.NewDir(p.options.identityDir, source, p.log)
	dir.FallBackTo(p.options.trustBundle)
	metrics := prometheus.NewRegistry()
	metrics.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))

	p.settled = make(chan struct{})
	ctx, leave := context.WithCancelCause(ctx)
	defer leave(nil)
	// The admin endpoint and the identity go on while the gateway drains; only a
	// successor gets the endpoint at once.
	background, end := context.WithCancel(context.WithoutCancel(ctx))
	defer end()
	group, watched := errgroup.WithContext(background)
	defer context.AfterFunc(watched, func() { leave(nil) })() // what fails at the start ends the wait for a successor too
	told, silent := context.WithCancel(watched)
	defer silent()
	group.Go(func() error { return dir.Run(watched) })
	group.Go(func() error {
		select { // until then the predecessor answers
		case <-p.settled:
		case <-told.Done():
		}
		waiting := func() string { return awaited(p.options.identityDir, dir.Problem()) }
		endpoint := admin.Admin{Running: p.running.Load, Waiting: waiting, Metrics: metrics, Pprof: p.options.pprof, LoopbackOnly: p.options.loopbackOnly}
		if p.health != nil {
			group.Go(func() error { return endpoint.ServeServiceHealth(told, p.health) })
		}
		return endpoint.Serve(told, p.admin)
	})
	group.Go(func() error {
		return p.succession(ctx, func() { silent(); leave(gateway.ErrSucceeded) })
	})
	group.Go(func() error {
		defer end()
		forward, stop := context.WithCancelCause(ctx)
		defer stop(nil)
		defer context.AfterFunc(watched, func() { stop(nil) })()
		return p.forward(forward, source, metrics)
	})
	return group.Wait()
}

// forward is the gateway's life, once there is an identity.
func (p *process) forward(ctx context.Context, source *identity.Source, metrics *prometheus.Registry) error {
	cfg, ok := named(ctx, source, p.options, p.cfg)
	if !ok {
		return nil
	}
	p.log.Info("gateway starts", "cluster", string(cfg.Cluster), "federation", cfg.Federation,
		"gateway", cfg.Instance, "advertises", cfg.Advertise)
	room := admission.NewRoom()
	g, err := gateway.New(cfg, gateway.Deps{
		Identity: source, Listener: p.listener, Log: p.log, Metrics: metrics, AccessLog: os.Stdout,
		Room: room, Listen: p.heritage.Listen, Last: p.keeper(source), Proxy: p.options.proxy,
	})
	if err != nil {
		return err
	}
	p.running.Store(g)
	var fitting sync.WaitGroup
	defer fitting.Wait()
	running, stop := context.WithCancel(context.WithoutCancel(ctx)) // the drain needs its threads too
	defer stop()
	fitting.Go(func() { fitThreads(running, room.CPU, p.log) })
	return g.Run(ctx)
}

// keeper keeps the table where there is a directory for it; nil where there is none.
func (p *process) keeper(source *identity.Source) *lasttable.Keeper {
	if info, err := os.Stat(p.options.stateDir); err != nil || !info.IsDir() {
		p.log.Info("no directory for the last route table: after a restart this gateway waits for an operator", "path", p.options.stateDir)
		return nil
	}
	own, _, _ := source.Own()
	return lasttable.New(p.options.stateDir, lasttable.Owner{Federation: own.Federation, Cluster: own.Cluster, TrustDomain: own.TrustDomain}, p.log)
}

const (
	// settledEvery is how often a successor looks whether it can serve.
	settledEvery = 20 * time.Millisecond
	// settleWithin bounds how long it waits for peers that say nothing; what it has by
	// then is what its predecessor has.
	settleWithin = 10 * time.Second
)

// succession takes the predecessor's place, if there is one, as soon as the gateway
// serves; then it waits for a successor, and calls leave once that serves.
func (p *process) succession(ctx context.Context, leave func()) error {
	if p.heritage != nil && !p.settle(ctx) {
		p.heritage.Refuse()
		return nil
	}
	close(p.settled)
	if err := p.heritage.Done(); err != nil {
		p.log.Warn("handover: cannot tell the old process that this one has taken over", "error", err)
	}
	if p.options.handover == "" {
		return nil
	}
	return handover.Offer{Path: p.options.handover, Sockets: p.sockets, Log: p.log, Leave: func() {
		p.log.Info("handover: a new process has taken over; draining")
		leave()
	}}.Run(ctx)
}

// settle waits until the gateway serves; false when ctx has ended first.
func (p *process) settle(ctx context.Context) bool {
	ticker := time.NewTicker(settledEvery)
	defer ticker.Stop()
	var ready time.Time
	for {
		g := p.running.Load()
		if g != nil {
			if ok, _ := g.Ready(); ok && ready.IsZero() {
				ready = time.Now()
			}
			if g.Settled() || !ready.IsZero() && time.Since(ready) > settleWithin {
				return true
			}
		}
		select {
		case <-ctx.Done():
			return false
		case <-ticker.C:
		}
	}
}

// sockets are all that this process listens on.
func (p *process) sockets() []*net.TCPListener {
	var out []*net.TCPListener
	if g := p.running.Load(); g != nil {
		out = g.Sockets()
	} else if l, ok := p.listener.(*net.TCPListener); ok {
		out = append(out, l)
	}
	for _, l := range []net.Listener{p.admin, p.health} {
		if l, ok := l.(*net.TCPListener); ok {
			out = append(out, l)
		}
	}
	return out
}

// listen opens a port, or takes the predecessor's.
func listen(from *handover.Heritage, flag, address string) (net.Listener, error) {
	at, err := net.ResolveTCPAddr("tcp", address)
	if err != nil {
		return nil, portError(flag, address, err)
	}
	if l := from.Claim(at.AddrPort()); l != nil {
		return l, nil
	}
	l, err := net.ListenTCP("tcp", at)
	if err != nil {
		return nil, portError(flag, address, err)
	}
	return l, nil
}
