package downstream

import (
	"cmp"
	"context"
	"math/rand/v2"
	"slices"
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/gateway/inflight"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/rules"
	"github.com/causeway-mesh/causeway/gateway/upstream"
	"github.com/causeway-mesh/causeway/gateway/upstream/balance"
	"github.com/causeway-mesh/causeway/gateway/upstream/resilience"
)

// link is a client's own connection to a pod. It is for peer gateways that take no request streams, and for
// pods that want the PROXY protocol.
type link struct {
	*httpproxy.Conn
	b    *backend
	deps *Deps
	cand balance.Candidate
	up   upstream.Conn
	used atomic.Int64 // wall clock of the latest request, ns
	// until is when another link shall replace it, on the same clock: its pod may not be ready any more,
	// or others may have come. Only the pods of this cluster are known here.
	until atomic.Int64
	pod   string // the pod's address, if it is one of those
	// replaced is set once a later link to the same cluster has been accepted.
	replaced atomic.Bool
	begun    atomic.Bool   // it has had a request
	settled  chan struct{} // closed when a pod has accepted, or none has
	refusal  error         // set before settled is closed; nil is accepted
}

// connect makes a link. It may outlive the request that wanted the link first.
func (b *backend) connect(search *upstream.Search, cand balance.Candidate, times time.Duration) (*link, error) {
	srv, began := b.s.srv, time.Now()
	ctx, cancel := context.WithTimeoutCause(b.s.life, srv.cfg.ConnectBudget, upstream.ErrConnectBudget)
	defer cancel()
	up, err := search.Attempt(ctx, cand, times)
	if err != nil {
		return nil, err
	}
	l := &link{b: b, deps: &srv.deps, cand: cand, up: up, settled: make(chan struct{})}
	l.used.Store(time.Now().UnixNano())
	if up.Endpoint != nil {
		if pod := up.Endpoint.RemoteAddr().String(); l.ready(pod) { // as the table writes it
			l.pod = pod
		}
	}
	if up.Pending() {
		srv.deps.Work.Go(func() { l.await(b.s.life, began) })
	} else {
		b.accepted(l, time.Since(began))
		close(l.settled)
	}
	life, ended := context.WithCancel(context.Background())
	if err := l.speak(func() { l.end(); ended() }); err != nil {
		return nil, err
	}
	placement := &inflight.Placement{Place: inflight.Place{Port: b.port, Cluster: cand.Cluster}, Conn: l, CloseIfUnused: l.closeIfUnused, Dead: up.DeadCheck()}
	srv.deps.Closer.Add(placement)
	context.AfterFunc(life, placement.Remove) // the link may have ended already
	if up.Stream != nil {                     // its requests have their own grants; this one ends it when it is idle
		context.AfterFunc(life, srv.deps.Calls.HoldStream(rules.Call{Port: b.port, Cluster: cand.Cluster, Via: cand.Via}, up.Stream))
	}
	return l, nil
}

// await waits for the answer to an OPEN that requests have followed at once.
func (l *link) await(ctx context.Context, began time.Time) {
	err := l.up.Await(ctx)
	if l.deps.Connector.CountAttempt(l.cand, err); err != nil {
		l.up.Stream.Abort() // no effect after a NACK
		l.deps.Connector.Refused(ctx, l.up.Attempt, l.cand, err)
	} else {
		l.up.Attempt.Accepted()
		l.b.accepted(l, time.Since(began))
	}
	l.refusal = err
	close(l.settled)
}

// speak begins to speak HTTP on the connection. end is called at the link's end, also if that is now.
func (l *link) speak(end func()) error {
	if l.up.Stream == nil {
		l.deps.Recorder.Ports().Take(l.b.port)
		l.Conn = httpproxy.NewConn(l.up.Endpoint, l.b.s.h2, end)
		return nil
	}
	c, err := l.up.Stream.Conn()
	if err != nil {
		end()
		return cmp.Or(l.accepted(l.b.s.life), httpproxy.ErrUnprocessed)
	}
	l.Conn = httpproxy.NewConn(c, l.b.s.h2, end)
	c.Notify(func(error) { l.Retire() })
	return nil
}

// accepted waits until it is known whether a pod has accepted; nil is yes.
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

// Quiet implements inflight.Evictable. A link that has just been found for a request is not quiet.
func (l *link) Quiet() time.Duration {
	if l.Busy() {
		return 0
	}
	return time.Duration(time.Now().UnixNano() - l.used.Load())
}

// Evict implements inflight.Evictable.
func (l *link) Evict() { l.Close() }

// leaving says whether the link's peer gateway is draining.
func (l *link) leaving() bool { return l.up.Stream != nil && l.up.Stream.Leaving() }

// expired says whether the link's time is over, or its pod no longer ready.
func (l *link) expired() bool {
	return time.Now().UnixNano() >= l.until.Load() || l.pod != "" && !l.ready(l.pod)
}

// due says whether the link should be replaced.
func (l *link) due() bool { return l.leaving() || l.expired() }

// replaceableBy says whether a candidate shall be asked for a link in place of this one. A client that stayed
// with a gateway to the end of its drain would lose the requests that are under way then.
func (l *link) replaceableBy(cand balance.Candidate) bool {
	if l.leaving() {
		return l.deps.Connector.Available(cand.Cluster, cand.Gateway)
	}
	return l.expired()
}

// renewIn sets how long the link serves from now on, with jitter so that not all are renewed at once.
func (l *link) renewIn(d time.Duration) {
	l.until.Store(time.Now().Add(d + rand.N(d/4+1)).UnixNano())
}

func (l *link) ready(pod string) bool {
	served := l.deps.Table().Served[l.b.port]
	return slices.Contains(served.Endpoints, pod) || slices.Contains(served.Drained, pod)
}

// closeIfUnused ends an idle link that has been replaced, or that would hold up its gateway's drain while another
// gateway leads to the same cluster.
func (l *link) closeIfUnused() {
	if l.replaced.Load() && l.due() || l.leaving() && l.deps.Connector.AnyAvailable(l.cand.Cluster) {
		l.b.drop(l)
	}
}

// end gives back what the link has taken, as soon as its OPEN has an answer. Its requests have been judged one by one.
func (l *link) end() {
	select {
	case <-l.settled:
		l.up.Attempt.Ended(resilience.Nobodys)
	default:
		l.deps.Work.Go(func() {
			<-l.settled
			l.up.Attempt.Ended(resilience.Nobodys)
		})
	}
	if l.up.Endpoint != nil {
		l.deps.Recorder.Ports().Give(l.b.port)
	}
}
