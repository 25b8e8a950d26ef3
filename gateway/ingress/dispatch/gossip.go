package dispatch

import (
	"context"
	"errors"
	"io"
	"net"
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// gossipDial bounds connecting to an operator of our own cluster.
const gossipDial = 2 * time.Second

// gossipLinger is how long a peer may go on sending after the backend has closed its side. A silent peer that
// stays would otherwise keep a slot from others.
const gossipLinger = 3 * time.Second

// relayGossip passes a stream on, unread, to the leading operator.
func (d *Dispatcher) relayGossip(ctx context.Context, a *Conn, name string) {
	raw := a.Conn
	cluster, ok := federation.SeatOf(d.cfg.Federation, name)
	if !ok || cluster != d.cfg.Cluster {
		d.refuse(raw, "protocol")
		return
	}
	if !d.takeGossip(a) {
		d.refuse(raw, "gossip_limit")
		return
	}
	defer d.gossip.Give(a.source)
	up, err := d.dialLeader(ctx)
	if err != nil {
		d.deps.Log.Debug("gossip cannot be passed on", "error", err)
		d.refuse(raw, "gossip_seat")
		return
	}
	_ = raw.SetReadDeadline(time.Time{})
	a.Admitted()
	defer func() { _ = up.Close() }()
	stop := context.AfterFunc(ctx, func() { _ = up.Close(); _ = raw.Close() })
	defer stop()
	d.splice(a, &backend{
		Conn: up, all: d.backends, source: a.source, known: a.known, until: a.until, proves: time.Now().Add(gossipProves),
		prove: func() { d.proven.Note(a.source, d.deps.Now()) },
	})
}

var errNoLeader = errors.New("the table names no leading operator")

func (d *Dispatcher) dialLeader(ctx context.Context) (net.Conn, error) {
	for _, o := range d.deps.Table().Operators {
		if o.Leader && o.GossipAddress != "" {
			return (&net.Dialer{Timeout: gossipDial}).DialContext(ctx, "tcp", o.GossipAddress)
		}
	}
	return nil, errNoLeader
}

// splice copies both ways until both directions have ended, one has failed, nothing has moved for GossipIdle,
// or gossipLinger has passed since the backend's end. a is the peer, b the backend.
func (d *Dispatcher) splice(a, b net.Conn) {
	var moved atomic.Int64
	idle := time.NewTicker(d.cfg.GossipIdle)
	defer idle.Stop()
	done := make(chan bool, 2) // from both copies: whether it is the backend's direction that has ended
	copyTo := func(dst, src net.Conn, operator bool) {
		_, err := io.Copy(&counted{dst, &moved}, src)
		if errors.Is(err, errNoTurn) {
			d.deps.Recorder.Refused("gossip_queue")
		}
		if err == nil {
			err = closeWrite(dst)
		}
		if err != nil {
			_, _ = a.Close(), b.Close()
		}
		done <- operator
	}
	go copyTo(a, b, true)
	go copyTo(b, a, false)
	last := int64(0)
	var over <-chan time.Time
	for left := 2; left > 0; {
		select {
		case operator := <-done:
			if left--; operator {
				over = time.After(gossipLinger)
			}
		case <-over:
			_, _ = a.Close(), b.Close()
		case <-idle.C:
			if now := moved.Load(); now != last {
				last = now
				continue
			}
			_, _ = a.Close(), b.Close()
		}
	}
}

// closeWrite half-closes the TCP connection below.
func closeWrite(c net.Conn) error {
	if r, ok := c.(*Conn); ok {
		c = r.Conn
	}
	if h, ok := c.(interface{ CloseWrite() error }); ok {
		return h.CloseWrite()
	}
	return c.Close()
}

// counted counts what is written.
type counted struct {
	io.Writer
	n *atomic.Int64
}

func (c *counted) Write(p []byte) (int, error) {
	n, err := c.Writer.Write(p)
	c.n.Add(int64(n))
	return n, err
}
