package gossip

import (
	"context"
	"fmt"
	"sync"
	"time"
)

// Run holds the seat until ctx ends, then leaves politely within LeaveTimeout. It
// may be called once. An error means that the listener broke.
func (g *Gossip) Run(ctx context.Context) error {
	defer g.metrics.unregister()
	// The goodbye needs the links for a moment after ctx has ended.
	inner, cancel := context.WithCancel(context.WithoutCancel(ctx))
	var wg sync.WaitGroup
	defer wg.Wait()
	defer cancel()
	list, err := g.swim.create(inner)
	if err != nil {
		if g.acceptor.listener != nil {
			_ = g.acceptor.listener.Close()
		}
		return fmt.Errorf("starting memberlist: %w", err)
	}
	g.members.setRunning(true)
	broken := make(chan error, 1) // the acceptor sends once; Run receives at most once
	if g.acceptor.listener != nil {
		wg.Go(func() { broken <- g.acceptor.run(inner) })
	}
	wg.Go(func() { g.swim.keepJoined(inner, list) })
	err = g.loop(ctx, inner, &wg, broken)
	g.members.setRunning(false)
	if err == nil {
		if lerr := list.Leave(g.cfg.LeaveTimeout); lerr != nil {
			g.log.Debug("peers were not told that this member leaves", "error", lerr)
		}
	}
	_ = list.Shutdown()
	return err
}

// loop keeps one link per peer and beats, until ctx ends or the listener breaks.
func (g *Gossip) loop(ctx, inner context.Context, wg *sync.WaitGroup, broken <-chan error) error {
	beat := time.NewTicker(g.cfg.HeartbeatInterval)
	defer beat.Stop()
	look := time.NewTimer(lookEvery)
	defer look.Stop()
	var looked time.Duration // our clock
	exchange := time.NewTicker(g.cfg.ExchangeInterval)
	defer exchange.Stop()
	turn := time.NewTimer(0)
	defer turn.Stop()
	g.links.reconcile(inner, wg)
	for {
		var next <-chan time.Time // a small federation does not wake up for it
		if g.peers.large.Load() {
			next = turn.C
		}
		select {
		case <-next:
			current, left := g.currentTurn()
			turn.Reset(left)
			g.publisher.takeTurn(current)
		case <-ctx.Done():
			return nil
		case err := <-broken:
			return err
		case <-g.peers.replaced:
			g.links.reconcile(inner, wg)
			poke(g.uneasy)
		case <-beat.C:
			g.publisher.heartbeat()
		case <-exchange.C:
			g.repair.exchange()
		case <-g.uneasy:
			look.Reset(max(0, looked+lookEvery-g.now()))
		case <-look.C:
			look.Reset(g.look())
			looked = g.now()
		}
	}
}
