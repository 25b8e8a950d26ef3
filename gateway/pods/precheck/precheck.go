// Package precheck checks this cluster's own pods before traffic is moved to or from them. A "look" is one such destination
// check: a batch of requests or dials that the operator asks for.
//
// It decides how often a check is sent, and to which pods. Package healthcheck sends the requests. The operator chooses the
// checks and evaluates the results. Any goroutine may call a Looker.
//
// Invariants:
//  1. It connects only to endpoints that the route table lists as served by this cluster.
//  2. A destination check runs once, even if the operator repeats its request, and ends within 3.5 s.
//  3. It asks only the pods that callers would get.
package precheck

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
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/pods/healthcheck"
)

const (
	// requests is how many times a check is sent, and pause is the interval. dials is the lower count for checks that only
	// connect, because a database counts each such connection as an aborted handshake.
	requests, dials, pause = 8, 2, 50 * time.Millisecond
	// timeout limits one request, including its dials. dialTimeout limits the dial to one pod.
	timeout, dialTimeout = 2 * time.Second, 700 * time.Millisecond
	// healthTimeout takes the place of timeout for a health check whose own limit is that long.
	healthTimeout = 3 * time.Second
)

var errNoPod = errors.New("no pod accepts a connection")

// Pods is what the gateway already knows of this cluster's pods.
type Pods interface {
	// Preferred returns the addresses to which calls of a port would go.
	Preferred(*table.Served) []string
	// SlowestPass is the longest that a pod has taken to pass the latest round of a service's health check.
	SlowestPass(federation.ServiceName) time.Duration
}

// Looker runs the destination checks that the operator requests.
type Looker struct {
	table func() *table.Table
	pods  Pods
	ended func()
	// queue carries new destination checks from Order to Run. If it is full, the check is dropped and never reports a result.
	queue chan federation.Order

	mu sync.Mutex
	// results maps the ID of each destination check that the operator still requests to its results. The value is nil
	// until the check finishes.
	results map[string][]table.LookResult
}

// New returns a Looker that calls ended when it has new results.
func New(inForce func() *table.Table, pods Pods, ended func()) *Looker {
	return &Looker{table: inForce, pods: pods, ended: ended, queue: make(chan federation.Order, federation.MaxLooks)}
}

// Order queues the new destination checks in orders, and forgets those no longer listed. It returns the orders of other kinds.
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

// Results returns the results of the finished destination checks that the operator still requests.
func (l *Looker) Results() (out []table.LookResult) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for _, id := range slices.Sorted(maps.Keys(l.results)) {
		out = append(out, l.results[id]...)
	}
	return out
}

// Run executes the queued destination checks until ctx ends.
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
			results[i] = table.LookResult{Look: o.Run, Port: c.Port, Check: l.repeat(ctx, served[c.Port], c)}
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

// repeat sends a check several times, spread over the pods, and counts the failures.
func (l *Looker) repeat(ctx context.Context, served table.Served, c federation.OrderedCheck) federation.StandbyCheck {
	out, errs := federation.StandbyCheck{Check: c.String(), Probe: c.IsProbe()}, make([]error, requests)
	if onlyDials(c) {
		out.Check, errs = "a dial", errs[:dials]
	}
	if len(served.Endpoints) == 0 { // the health record says so already
		return out
	}
	if c.Health.Protocol != "" && l.pods.SlowestPass(c.Port.Service) > timeout { // it passes, and a move cannot wait for it again
		out.Sent = 1
		return out
	}
	served.Endpoints = l.pods.Preferred(new(served))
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

// send sends one check to the endpoint at index first. Like a real call, it tries the next endpoint if the dial fails.
func send(ctx context.Context, served table.Served, c federation.OrderedCheck, first int) error {
	limit := min(max(timeout, c.Health.Interval), healthTimeout)
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var connected atomic.Bool
	dial := func() (net.Conn, error) {
		for i := 0; i < len(served.Endpoints) && ctx.Err() == nil; i++ {
			if conn, err := healthcheck.Dial(ctx, served, c.Health, served.Endpoints[(first+i)%len(served.Endpoints)], dialTimeout); err == nil {
				connected.Store(true)
				return conn, nil
			}
		}
		return nil, errNoPod
	}
	var err error
	if onlyDials(c) {
		err = awaitReaction(ctx, dial)
	} else {
		err = healthcheck.Drill(ctx, dial, c.AppProtocol, c)
	}
	switch {
	case !connected.Load():
		return errNoPod
	case err != nil && ctx.Err() != nil:
		return fmt.Errorf("no answer within %s", limit)
	default:
		return err
	}
}

// awaitReaction ends a connection without a byte, and waits until the pod greets, closes or resets. The kernel of a frozen
// server still accepts connections, but does none of these.
func awaitReaction(ctx context.Context, dial func() (net.Conn, error)) error {
	conn, err := dial()
	if err != nil {
		return err
	}
	if tcp, ok := conn.(*net.TCPConn); ok {
		_ = tcp.CloseWrite() // the read tells
	}
	_, _ = conn.Read(make([]byte, 1)) // any result is a reaction
	return ctx.Err()
}
