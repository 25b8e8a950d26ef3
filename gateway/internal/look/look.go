// Package look checks this cluster's own pods before callers are moved to them or away from them.
//
// It owns how often a check is sent, and to which pods. It leaves the request to package healthcheck, and the choice of
// checks and the judgement to the operator. Any goroutine may call a Looker.
//
// Invariants:
//  1. It connects only to endpoints that the table serves.
//  2. A look is made once, however often its order comes, and ends within 2.5 s.
package look

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/table"
	"github.com/causeway-mesh/causeway/gateway/internal/healthcheck"
)

const (
	// A check is sent requests times, pause apart. A bare connection is made only dials times, because a database
	// counts it as an aborted handshake.
	requests, dials, pause = 8, 2, 50 * time.Millisecond
	// timeout bounds one check, and dialTimeout its attempt at one pod.
	timeout, dialTimeout = 2 * time.Second, 700 * time.Millisecond
)

var errNoPod = errors.New("no pod accepts a connection")

// Looker makes the looks that the operator orders.
type Looker struct {
	table func() *table.Table
	ended func()
	// queue leads from Order to Run. A look that finds it full gets no answer.
	queue chan federation.Order

	mu sync.Mutex
	// results has each look that is still ordered; nil while it is under way.
	results map[string][]table.LookResult
}

// New returns a Looker that calls ended when it has new results.
func New(inForce func() *table.Table, ended func()) *Looker {
	return &Looker{table: inForce, ended: ended, queue: make(chan federation.Order, federation.MaxLooks)}
}

// Order takes the looks among an operator's orders, and returns the others.
func (l *Looker) Order(orders []federation.Order) (others []federation.Order) {
	l.mu.Lock()
	defer l.mu.Unlock()
	ordered := map[string][]table.LookResult{}
	for _, o := range orders {
		if !o.Look {
			others = append(others, o)
			continue
		}
		results, known := l.results[o.Run]
		if ordered[o.Run] = results; !known && len(l.queue) < cap(l.queue) {
			l.queue <- o
		}
	}
	l.results = ordered
	return others
}

// Results are those of the looks that have ended and are still ordered.
func (l *Looker) Results() (out []table.LookResult) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(l.results)) {
		out = append(out, l.results[id]...)
	}
	return out
}

// Run works until ctx ends.
func (l *Looker) Run(ctx context.Context) {
	var looks sync.WaitGroup
	defer looks.Wait()
	for {
		select {
		case <-ctx.Done():
			return
		case o := <-l.queue:
			looks.Go(func() { l.look(ctx, o) })
		}
	}
}

func (l *Looker) look(ctx context.Context, o federation.Order) {
	served, results := l.table().Served, make([]table.LookResult, len(o.Checks))
	var checks sync.WaitGroup
	for i, c := range o.Checks {
		checks.Go(func() {
			results[i] = table.LookResult{Look: o.Run, Port: c.Port, Check: repeat(ctx, served[c.Port], c)}
		})
	}
	checks.Wait()
	l.mu.Lock()
	if _, ordered := l.results[o.Run]; ordered && ctx.Err() == nil {
		l.results[o.Run] = results
	}
	l.mu.Unlock()
	l.ended()
}

func onlyDials(c federation.OrderedCheck) bool {
	return c.IsProbe() && !federation.IsHTTP(c.AppProtocol)
}

// repeat sends a check to the pods in turn.
func repeat(ctx context.Context, served table.Served, c federation.OrderedCheck) federation.StandbyCheck {
	out, errs := federation.StandbyCheck{Check: c.String(), Probe: c.IsProbe()}, make([]error, requests)
	if onlyDials(c) {
		out.Check, errs = "a dial", errs[:dials]
	}
	if len(served.Endpoints) == 0 { // the health record says so already
		return out
	}
	var sending sync.WaitGroup
	for i := range errs {
		sending.Go(func() { errs[i] = send(ctx, served, c, i*len(served.Endpoints)/len(errs)) })
		time.Sleep(pause)
	}
	sending.Wait()
	for _, err := range errs {
		if out.Sent++; err != nil {
			out.Failed, out.Finding = out.Failed+1, err.Error()
		}
	}
	return out
}

// send begins at the endpoint first. Like a call, it goes on to the next if that accepts no connection.
func send(ctx context.Context, served table.Served, c federation.OrderedCheck, first int) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	var connected atomic.Bool
	dial := func() (net.Conn, error) {
		for i := 0; i < len(served.Endpoints) && ctx.Err() == nil; i++ {
			if conn, err := healthcheck.Dial(ctx, served, served.Endpoints[(first+i)%len(served.Endpoints)], dialTimeout); err == nil {
				connected.Store(true)
				return conn, nil
			}
		}
		return nil, errNoPod
	}
	if onlyDials(c) {
		_, err := dial()
		return err
	}
	switch err := healthcheck.Drill(ctx, dial, c.AppProtocol, c); {
	case !connected.Load():
		return errNoPod
	case err != nil && ctx.Err() != nil:
		return fmt.Errorf("no answer within %s", timeout)
	default:
		return err
	}
}
