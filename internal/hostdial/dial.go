package hostdial

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"time"
)

const (
	// minStagger is the least head start of one attempt over the next (RFC 8305, section 5).
	minStagger = 100 * time.Millisecond
	// demotedFor is how long an address that has failed is tried after the others.
	demotedFor = 5 * time.Minute
)

// Connect makes a connection to "ip:port", and returns soon after ctx ends. The end of ctx must not harm a
// connection that it has returned. If it includes the handshake, an address that accepts connections and
// leads nowhere loses the race too.
type Connect = func(ctx context.Context, address string) (net.Conn, error)

// Connector makes a connection to "host:port". Unlike a function, it leaves a struct that holds it comparable.
type Connector interface {
	Dial(ctx context.Context, address string) (net.Conn, error)
}

// Dial opens a TCP connection to "host:port".
func (d *Dialer) Dial(ctx context.Context, address string) (net.Conn, error) {
	return d.Race(ctx, address, func(ctx context.Context, address string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", address)
	})
}

// Race calls connect for the addresses of "host:port", each shortly after the one before or as soon as that
// has failed, and returns the first connection. An address whose host is no name is passed on as it is. The
// error wraps those of all attempts.
func (d *Dialer) Race(ctx context.Context, address string, connect Connect) (net.Conn, error) {
	host, port, named := split(address)
	if !named {
		return connect(ctx, address)
	}
	return d.race(ctx, d.find(host), port, connect)
}

// RaceBoth is Race for an "ip:port" whose host has a second address, of the other IP family. It is Race itself
// for a name, and if second is invalid.
func (d *Dialer) RaceBoth(ctx context.Context, address string, second netip.Addr, connect Connect) (net.Conn, error) {
	if !second.IsValid() {
		return d.Race(ctx, address, connect)
	}
	first, err := netip.ParseAddrPort(address)
	if err != nil {
		return d.Race(ctx, address, connect)
	}
	n := d.find(first.Addr().String() + "," + second.String())
	d.mu.Lock()
	n.addresses, n.fixed = []netip.Addr{first.Addr(), second}, true
	d.mu.Unlock()
	return d.race(ctx, n, first.Port(), connect)
}

func (d *Dialer) race(ctx context.Context, n *name, port uint16, connect Connect) (net.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	r := race{d: d, name: n, port: port, connect: connect, results: make(chan result)}
	return r.run(ctx)
}

// split takes "host:port" apart; named says that it is well formed and that the host is a name.
func split(address string) (host string, port uint16, named bool) {
	host, digits, err := net.SplitHostPort(address)
	if err != nil || host == "" {
		return "", 0, false
	}
	if _, err := netip.ParseAddr(host); err == nil {
		return "", 0, false
	}
	number, err := strconv.ParseUint(digits, 10, 16)
	return host, uint16(number), err == nil
}

// race is one dial. Only the goroutine that dials uses it.
type race struct {
	d       *Dialer
	name    *name
	port    uint16
	connect Connect

	tried   []netip.AddrPort // in the order of their start
	running int
	// results: each attempt sends once, and run or discard receives. Unbuffered, never closed.
	results chan result
	err     error
}

type result struct {
	to   netip.AddrPort
	conn net.Conn
	took time.Duration
	err  error
}

func (r *race) run(ctx context.Context) (net.Conn, error) {
	answered, ended := r.d.refresh(r.name, refreshAfter), ctx.Done()
	stagger := time.NewTimer(minStagger)
	defer stagger.Stop()
	for {
		if to, headStart, ok := r.next(); ok && ctx.Err() == nil {
			r.start(ctx, to)
			stagger.Reset(headStart)
		}
		if r.running == 0 && (answered == nil || ctx.Err() != nil) {
			return nil, r.failure(ctx)
		}
		select {
		case res := <-r.results:
			if r.running--; res.err == nil {
				r.won(res)
				go discard(r.results, r.running)
				return res.conn, nil
			}
			r.lost(res)
			answered = r.d.refresh(r.name, retryAfter) // the host may have moved
			if r.running == 0 && r.exhausted() {       // a refusal is reported at once, whatever DNS does
				return nil, r.err
			}
		case <-answered:
			answered = nil
		case <-stagger.C:
			answered = r.d.refresh(r.name, retryAfter)
		case <-ended:
			ended = nil // the attempts end by themselves, and say how far they got
		}
	}
}

// untried are the addresses that this dial has not started. The caller holds the lock.
func (r *race) untried() []netip.AddrPort {
	var out []netip.AddrPort
	for _, ip := range r.name.addresses {
		if to := netip.AddrPortFrom(ip, r.port); !slices.Contains(r.tried, to) {
			out = append(out, to)
		}
	}
	return out
}

func (r *race) exhausted() bool {
	r.d.mu.Lock()
	defer r.d.mu.Unlock()
	return len(r.untried()) == 0
}

// next picks at random among the untried addresses that have not failed, or else the one that failed longest
// ago. headStart is twice what a good attempt takes, so that a long link does not double the handshakes.
func (r *race) next() (to netip.AddrPort, headStart time.Duration, ok bool) {
	r.d.mu.Lock()
	defer r.d.mu.Unlock()
	left, failed := r.untried(), r.name.failed
	if len(left) == 0 {
		return to, 0, false
	}
	maps.DeleteFunc(failed, func(_ netip.AddrPort, at time.Time) bool { return time.Since(at) > demotedFor })
	rand.Shuffle(len(left), func(i, j int) { left[i], left[j] = left[j], left[i] })
	to = slices.MinFunc(left, func(a, b netip.AddrPort) int { return failed[a].Compare(failed[b]) })
	return to, max(minStagger, 2*r.name.took), true
}

func (r *race) start(ctx context.Context, to netip.AddrPort) {
	r.tried = append(r.tried, to)
	r.running++
	go func() {
		began := time.Now()
		conn, err := r.connect(ctx, to.String())
		r.results <- result{to: to, conn: conn, took: time.Since(began), err: err}
	}()
}

// won demotes the addresses that had a head start over the winner.
func (r *race) won(res result) {
	r.d.mu.Lock()
	defer r.d.mu.Unlock()
	for _, to := range r.tried[:slices.Index(r.tried, res.to)] {
		r.name.failed[to] = time.Now()
	}
	delete(r.name.failed, res.to)
	r.name.took = res.took
}

func (r *race) lost(res result) {
	if r.err == nil {
		r.err = res.err
	} else {
		r.err = fmt.Errorf("%w; %w", r.err, res.err)
	}
	r.d.mu.Lock()
	defer r.d.mu.Unlock()
	r.name.failed[res.to] = time.Now()
}

// failure is the error of the attempts or, if there was none, why not.
func (r *race) failure(ctx context.Context) error {
	r.d.mu.Lock()
	defer r.d.mu.Unlock()
	switch {
	case r.err != nil:
		return r.err
	case len(r.name.addresses) == 0 && r.name.err != nil:
		return r.name.err
	}
	return fmt.Errorf("resolving %s: %w", r.name.host, ctx.Err())
}

// discard closes the connections of the n attempts that were under way when another one won.
func discard(results <-chan result, n int) {
	for range n {
		if res := <-results; res.err == nil {
			_ = res.conn.Close()
		}
	}
}
