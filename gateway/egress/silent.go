package egress

import (
	"context"
	"errors"
	"io"
	"os"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/socket"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
	"github.com/causeway-mesh/causeway/gateway/upstream"
	"github.com/causeway-mesh/causeway/gateway/upstream/resilience"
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
func (v *visit) serveSilent(ctx context.Context, c *socket.Conn, tbl *table.Table, route table.Route) (head []byte, p httpproxy.Protocol, carried *passage) {
	route.EarlyData = false // the first bytes are read here
	up, first := v.reach(ctx, c, tbl, route, nil)
	if first == nil {
		return nil, httpproxy.Opaque, nil
	}
	up.Attempt.Tell(degraded.Void) // nobody waits for an answer yet
	v.count(degraded.Served)
	head, p, err := v.awaitFirstWord(ctx, c, up)
	if p == httpproxy.Opaque || err != nil {
		first.Data, first.Err = head, err
		return nil, httpproxy.Opaque, &passage{visit: v, ctx: ctx, client: c, up: up, first: first}
	}
	if up.Attempt.Ended(resilience.Nobodys); up.Stream != nil {
		up.Stream.Abort()
	} else {
		tunnel.Reset(up.Endpoint)
	}
	return head, p, nil
}

// awaitFirstWord returns HTTP1 and no head if neither side has spoken in time. An error is a client that has gone.
func (v *visit) awaitFirstWord(ctx context.Context, c *socket.Conn, up upstream.Conn) (head []byte, p httpproxy.Protocol, err error) {
	defer func() { _ = c.SetReadDeadline(time.Time{}) }()
	head = make([]byte, 1)
	for end, look := time.Now().Add(greetingTimeout), firstLook; time.Now().Before(end) && !v.e.sessions.Leaving(); look = min(2*look, lastLook) {
		if ctx.Err() != nil || up.Stream != nil && up.Stream.Readable() || up.Endpoint != nil && up.Endpoint.Readable() {
			return nil, httpproxy.Opaque, nil
		}
		_ = c.SetReadDeadline(time.Now().Add(look))
		switch _, err := c.Read(head); {
		case err == nil:
			return httpproxy.SniffAfter(c, head, v.e.cfg.Sniff)
		case errors.Is(err, io.EOF):
			return nil, httpproxy.Opaque, nil
		case !errors.Is(err, os.ErrDeadlineExceeded):
			return nil, httpproxy.Opaque, err
		}
	}
	return nil, httpproxy.HTTP1, nil
}
