package sever

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"syscall"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// Line is a way that can be cut.
type Line struct {
	mu    sync.Mutex
	conns map[*heldConn]*Dropper // nil until the connection meets a black hole
	fault federation.Fault       // the zero value is none
	mend  *time.Timer            // ends fault; nil before the first
	cuts  int                    // counts them, so that a late timer ends no later one
	// changed is closed, and made anew, at each cut and at its end.
	changed chan struct{}
	// choose gives the means of a black hole; failure is why the present one is not in force.
	choose  func() (federation.FaultMeans, error)
	failure error
}

// New returns a line that is whole. It chooses among all means when it first needs one.
func New() *Line {
	return NewLine(sync.OnceValues(func() (federation.FaultMeans, error) { return Choose(federation.DropMeans()) }))
}

// NewLine returns a line that is whole, and makes black holes by what choose returns. It calls
// choose often, and expects the same answer each time.
func NewLine(choose func() (federation.FaultMeans, error)) *Line {
	return &Line{conns: map[*heldConn]*Dropper{}, changed: make(chan struct{}), choose: choose}
}

// Means says how the line makes a kind of fault, or why it cannot, or why the present one has failed.
func (l *Line) Means(kind federation.FaultKind) (federation.FaultMeans, error) {
	if kind == federation.FaultRefuse {
		return federation.MeansInProcess, nil
	}
	if kind != federation.FaultBlackHole {
		return "", fmt.Errorf("a control plane can only have the faults BlackHole and Refuse, not %s", kind)
	}
	means, err := l.choose()
	l.mu.Lock()
	defer l.mu.Unlock()
	return means, cmp.Or(err, l.failure)
}

// conn forgets itself when it is closed.
type conn struct {
	*heldConn
	line *Line
}

func (c conn) Close() error {
	c.line.mu.Lock()
	delete(c.line.conns, c.heldConn)
	c.line.mu.Unlock()
	return c.heldConn.Close()
}

// dialTimeout bounds a dial, the time included in which the line is cut.
const dialTimeout = 30 * time.Second

// Dial is a net.Dialer's DialContext. In a black hole it waits, and goes on when that ends.
func (l *Line) Dial(ctx context.Context, network, address string) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, dialTimeout)
	defer cancel()
	for {
		l.mu.Lock()
		fault, cut, changed := l.fault, l.cuts, l.changed
		l.mu.Unlock()
		switch fault.Kind {
		case federation.FaultRefuse:
			return nil, &net.OpError{Op: "dial", Net: network, Err: syscall.ECONNREFUSED}
		case federation.FaultBlackHole:
			select {
			case <-ctx.Done():
				return nil, &net.OpError{Op: "dial", Net: network, Err: ctx.Err()}
			case <-changed:
			}
			continue
		}
		d := net.Dialer{KeepAlive: 30 * time.Second}
		c, err := d.DialContext(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return l.take(c, cut), nil
	}
}

// take remembers a connection that was begun after so many cuts.
func (l *Line) take(c net.Conn, cut int) net.Conn {
	tcp, ok := c.(*net.TCPConn)
	if !ok {
		return c
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	held := &heldConn{TCPConn: tcp}
	l.conns[held] = nil
	if l.cuts != cut {
		l.apply(held) // it has been cut or mended meanwhile
	}
	return conn{held, l}
}

// Listener is in, whose connections come over the line.
func (l *Line) Listener(in net.Listener) net.Listener { return listener{in, l} }

type listener struct {
	net.Listener
	line *Line
}

// Accept takes a connection that the line's fault then meets at once.
func (l listener) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return l.line.take(c, -1), nil
}

// Cut lets the line fail for a while, anew at each call; a time of 0 mends it. Of the
// faults only Refuse and BlackHole are known; others do nothing. It returns how many
// connections stood. Means tells whether the fault is in force.
func (l *Line) Cut(f federation.Fault, lasts time.Duration) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.mend != nil {
		l.mend.Stop()
	}
	l.cuts++
	if l.fault = f; lasts <= 0 {
		l.fault = federation.Fault{}
	} else {
		number := l.cuts
		l.mend = time.AfterFunc(lasts, func() { l.end(number) })
	}
	stood := len(l.conns)
	l.spread()
	return stood
}

func (l *Line) end(number int) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.cuts != number {
		return
	}
	l.cuts++
	l.fault = federation.Fault{}
	l.spread()
}

// spread makes all connections what the line has become; the caller holds mu.
func (l *Line) spread() {
	close(l.changed)
	l.changed, l.failure = make(chan struct{}), nil
	for c := range l.conns {
		l.apply(c)
	}
}

// apply makes a connection what the line is; the caller holds mu.
func (l *Line) apply(c *heldConn) {
	if l.fault.Kind == federation.FaultRefuse {
		_ = c.SetLinger(0)
		_ = c.Close()
		delete(l.conns, c)
		return
	}
	dropper := l.conns[c]
	if l.fault.Kind != federation.FaultBlackHole {
		if dropper != nil && dropper.Set(0, 0) != nil {
			_ = c.Close() // it would stay silent for ever; its user connects again
		}
		return
	}
	means, err := l.choose()
	if err == nil {
		if dropper == nil {
			dropper = NewDropper(c, means)
			l.conns[c] = dropper
		}
		err = dropper.Set(All, 0)
	}
	if err != nil && !errors.Is(err, net.ErrClosed) {
		l.failure = err
	}
}
