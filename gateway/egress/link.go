package egress

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/table"
	"github.com/causeway-mesh/causeway/gateway/balance"
	"github.com/causeway-mesh/causeway/gateway/internal/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/resilience"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// link is a session's own connection to a pod. It is for peer gateways that take no request streams, and for
// pods that want the PROXY protocol.
type link struct {
	*httpproxy.Conn
	e    *Egress
	s    *session
	port federation.ServicePort
	cand balance.Candidate
	up   upstream
	used atomic.Int64 // wall clock of the latest request, ns
	// until is when another one shall take its place, on the same clock: its endpoint may not be ready any more,
	// or others may have come. Only the endpoints of our own cluster are known here.
	until atomic.Int64
	at    string // the endpoint's address, if it is one of those
	// replaced is set once a later link to the same cluster has been accepted.
	replaced atomic.Bool
	begun    atomic.Bool   // it has had a request
	settled  chan struct{} // closed when an endpoint has accepted, or nobody has
	refusal  error         // set before settled is closed; nil is accepted
}

// usable says whether the link takes another request.
func (l *link) usable() bool {
	select {
	case <-l.settled:
		if l.refusal != nil {
			return false
		}
	default:
	}
	return l.Usable()
}

// accepted waits until it is known whether an endpoint has accepted; nil is yes.
func (l *link) accepted(ctx context.Context) error {
	select {
	case <-l.settled:
	case <-ctx.Done():
	}
	select { // both may be so
	case <-l.settled:
		return l.refusal
	default:
		return context.Cause(ctx)
	}
}

// await waits for the answer to an OPEN that requests have followed at once.
func (l *link) await(ctx context.Context, began time.Time) {
	_, err := l.e.answer(ctx, l.up, nil)
	l.e.deps.Recorder.Attempt(l.cand.Cluster, outcome(err))
	if err != nil {
		l.up.stream.Abort() // no effect after a NACK
		l.e.refused(ctx, l.up.attempt, l.cand, err)
	} else {
		l.up.attempt.Accepted()
		l.s.connected(l, time.Since(began))
	}
	l.refusal = err
	close(l.settled)
}

// speak begins to speak HTTP on what has been connected. end is called at the link's end, also if that is now.
func (l *link) speak(end func()) error {
	if l.up.stream == nil {
		l.e.deps.Recorder.Ports().Take(l.port)
		l.Conn = httpproxy.NewConn(l.up.endpoint, l.s.h2, end)
		return nil
	}
	c, err := l.up.stream.Conn()
	if err != nil {
		end()
		return cmp.Or(l.accepted(l.s.life), httpproxy.ErrUnprocessed)
	}
	l.Conn = httpproxy.NewConn(c, l.s.h2, end)
	c.Notify(func(error) { l.Retire() })
	return nil
}

// quiet is how long a link has been without a request. One that has just been found for a request is not
// quiet, though that has not begun.
func (l *link) quiet() time.Duration {
	if l.Busy() {
		return 0
	}
	return time.Duration(time.Now().UnixNano() - l.used.Load())
}

// leaving says whether the gateway that the link leads to is going.
func (l *link) leaving() bool { return l.up.stream != nil && l.up.stream.Leaving() }

// worn says whether the link makes way for a new one, if there can be one.
func (l *link) worn() bool {
	return time.Now().UnixNano() >= l.until.Load() || l.at != "" && !l.e.ready(l.port, l.at)
}

// goes says whether others are to be preferred.
func (l *link) goes() bool { return l.leaving() || l.worn() }

// renewIn sets how long it serves from now on.
func (l *link) renewIn(d time.Duration) {
	l.until.Store(time.Now().Add(d + rand.N(d/4+1)).UnixNano()) //nolint:gosec // they are not all renewed at once
}

// ready says whether an endpoint of our own cluster is.
func (e *Egress) ready(port federation.ServicePort, endpoint string) bool {
	return slices.Contains(e.deps.Table().Served[port].Endpoints, endpoint)
}

// spare ends a link once it is idle if a new one has taken its place, or if its gateway is going, whose drain
// would wait for it, and another gateway leads to the same cluster.
func (l *link) spare() {
	another := func(g federation.GatewayAddress) bool { return l.e.stands(l.cand.Cluster, g) }
	if l.replaced.Load() && l.goes() || l.leaving() && slices.ContainsFunc(l.e.deps.Table().Peers[l.cand.Cluster].Gateways, another) {
		l.s.drop(l)
	}
}

// stands says whether a peer gateway takes new streams.
func (e *Egress) stands(c federation.ClusterName, g federation.GatewayAddress) bool {
	p := e.evidence.Path(c, g)
	return (p.State == table.PathUp || e.lends(c, g)) && !p.Draining && !p.Full
}

// lends says whether a peer gateway that we cannot dial has brought a tunnel for us.
func (e *Egress) lends(c federation.ClusterName, g federation.GatewayAddress) bool {
	p := e.deps.Paths.Path(tunnel.KeyOf(c, g))
	return p != nil && p.Lends()
}

// end gives back what the connection has taken, as soon as it is known whether it ever
// was one. Its requests were judged, each by itself.
func (l *link) end() {
	select {
	case <-l.settled:
		l.up.attempt.Ended(resilience.Nobodys)
	default:
		l.e.work.Go(func() {
			<-l.settled
			l.up.attempt.Ended(resilience.Nobodys)
		})
	}
	if l.up.endpoint != nil {
		l.e.deps.Recorder.Ports().Give(l.port)
	}
}
