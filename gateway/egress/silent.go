package egress

import (
	"context"
	"errors"
	"io"
	"os"
	"time"

	"github.com/causeway-mesh/causeway/federation/degraded"
	"github.com/causeway-mesh/causeway/federation/table"
	"github.com/causeway-mesh/causeway/gateway/internal/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/resilience"
	"github.com/causeway-mesh/causeway/gateway/socket"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

const (
	// greetingTimeout is how long a pod behind an HTTP port has to show that it speaks first.
	greetingTimeout = 10 * time.Second
	// The pod is looked at after firstLook, and then ever less often, but at least every lastLook.
	firstLook, lastLook = 5 * time.Millisecond, 500 * time.Millisecond
)

// serveSilent takes a client of an HTTP port that has said nothing yet. Either its server speaks first, or a
// pool has opened the connection ahead of need. It connects a pod, and lets whoever speaks first decide.
// Unless the client speaks HTTP, it returns the passage, or nil if that is over.
func (e *Egress) serveSilent(ctx context.Context, c *socket.Conn, tbl *table.Table, route table.Route, v *visit) (head []byte, p httpproxy.Protocol, carried *passage) {
	route.EarlyData = false // the first bytes are read here
	up, first := e.reach(ctx, c, tbl, route, nil, v)
	if first == nil {
		return nil, httpproxy.Opaque, nil
	}
	up.attempt.Tell(degraded.Void) // nobody waits for an answer yet
	v.count(degraded.Served)
	head, p, err := e.awaitFirstWord(ctx, c, up)
	if p == httpproxy.Opaque {
		first.buf, first.err = head, err
		return nil, p, &passage{visit: v, ctx: ctx, client: c, up: up, first: first}
	}
	if up.attempt.Ended(resilience.Nobodys); up.stream != nil {
		up.stream.Abort()
	} else {
		tunnel.Reset(up.endpoint)
	}
	return head, p, nil
}

// awaitFirstWord returns HTTP1 and no head if neither side has spoken in time. An error is a client that has gone.
func (e *Egress) awaitFirstWord(ctx context.Context, c *socket.Conn, up upstream) (head []byte, p httpproxy.Protocol, err error) {
	defer func() { _ = c.SetReadDeadline(time.Time{}) }()
	head = make([]byte, 1)
	for end, look := time.Now().Add(greetingTimeout), firstLook; time.Now().Before(end) && !e.front.server.Leaving(); look = min(2*look, lastLook) {
		if ctx.Err() != nil || up.stream != nil && up.stream.Readable() || up.endpoint != nil && up.endpoint.Readable() {
			return nil, httpproxy.Opaque, nil
		}
		_ = c.SetReadDeadline(time.Now().Add(look))
		switch _, err := c.Read(head); {
		case err == nil:
			return httpproxy.SniffAfter(c, head, e.cfg.Sniff)
		case errors.Is(err, io.EOF):
			return nil, httpproxy.Opaque, nil
		case !errors.Is(err, os.ErrDeadlineExceeded):
			return nil, httpproxy.Opaque, err
		}
	}
	return nil, httpproxy.HTTP1, nil
}
