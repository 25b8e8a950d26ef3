package downstream

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"golang.org/x/sync/singleflight"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/inflight"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/upstream"
	"github.com/causeway-mesh/causeway/gateway/upstream/balance"
)

// linkIdle is how long a link is kept to a cluster that requests no longer go to.
const linkIdle = 15 * time.Second

var errClientGone = errors.New("the client has gone")

// backend is a session's use of one import's port. It has a link to each cluster that needs a connection for
// each client, and that a request has gone to.
type backend struct {
	s        *session
	port     federation.ServicePort
	requests *telemetry.Service
	calls    *telemetry.PortCalls
	// own are the sizes of the session's requests to the port, and usual those of all clients'.
	own   sizes
	usual *sizes
	// dials lets requests that want the same cluster at once share a link.
	dials singleflight.Group

	mu    sync.Mutex
	links []*link
}

func (b *backend) init(s *session, port federation.ServicePort) {
	b.s, b.port, b.requests, b.usual = s, port, s.recorder.Requests().Service(port), s.srv.sizes.of(port)
	b.calls = s.recorder.Calls().Port(port)
}

// close is called after the session's life has ended.
func (b *backend) close() {
	b.mu.Lock()
	links := b.links
	b.links = nil
	b.mu.Unlock()
	for _, l := range links {
		l.Close()
	}
}

// find returns the link to a cluster, or nil, and how long it has been without a request. It prefers one that is not
// due for replacement, and of the others the latest. It closes the links that are no longer needed.
func (b *backend) find(c federation.ClusterName) (found *link, rested time.Duration) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, l := range b.links {
		if l.cand.Cluster == c && l.usable() && (found == nil || found.leaving() || found.due() && !l.leaving()) {
			found = l
		}
	}
	if found != nil {
		rested = found.Quiet()
		found.used.Store(time.Now().UnixNano())
	}
	b.links = slices.DeleteFunc(b.links, func(l *link) bool {
		idle := l.Quiet()
		if l == found || l.Busy() || l.usable() && idle < linkIdle && (idle < inflight.QuietEnough || !l.due()) {
			return false
		}
		l.Close()
		return true
	})
	return found, rested
}

// link returns a link to a candidate's cluster. One that is due is replaced, if a new one can be made.
func (b *backend) link(ctx context.Context, search *upstream.Search, cand balance.Candidate, times time.Duration) (*link, error) {
	cfg := &b.s.srv.cfg
	old, rested := b.find(cand.Cluster)
	if old != nil && !b.s.h2 && !search.Ahead && rested >= cfg.LinkRest {
		// Its pod may be closing it just now, and this request could not be sent again.
		old.until.Store(0)
	}
	if old != nil && !old.replaceableBy(cand) {
		return old, nil
	}
	l, err := b.dial(ctx, search.ForLink(), cand, times)
	if err != nil && old != nil && ctx.Err() == nil && !upstream.Denied(err) {
		old.renewIn(cfg.LinkAge) // or each request would wait for the same failure
		return old, nil
	}
	return l, err
}

// dial makes a link to a candidate, or waits for the one that another request makes.
func (b *backend) dial(ctx context.Context, search *upstream.Search, cand balance.Candidate, times time.Duration) (*link, error) {
	got := b.dials.DoChan(string(cand.Cluster), func() (any, error) {
		if l, _ := b.find(cand.Cluster); l != nil && !l.due() {
			return l, nil
		}
		if !b.beginWork() {
			return nil, errClientGone
		}
		defer b.s.srv.deps.Work.Done()
		l, err := b.connect(search, cand, times)
		if err != nil {
			return nil, err
		}
		return l, b.keep(l)
	})
	select {
	case r := <-got:
		if r.Err != nil {
			return nil, r.Err
		}
		return r.Val.(*link), nil
	case <-ctx.Done():
		return nil, context.Cause(ctx)
	}
}

// beginWork makes the gateway's drain wait for work that may outlive the client. It returns false if that has gone.
func (b *backend) beginWork() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.s.life.Err() != nil {
		return false
	}
	b.s.srv.deps.Work.Add(1)
	return true
}

// keep adds a link, unless the client has gone meanwhile.
func (b *backend) keep(l *link) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.s.life.Err() != nil {
		l.Close()
		return errClientGone
	}
	// Where long streams keep old links open, each new one serves longer, so there are never many.
	l.renewIn(b.s.srv.cfg.LinkAge * time.Duration(1+len(b.links)))
	b.links = append(b.links, l)
	return nil
}

// accepted notes that a pod has accepted a link, which replaces the earlier ones to its cluster: each would
// cost the service a connection. An HTTP/2 client may have requests that are just going to one of those.
func (b *backend) accepted(l *link, took time.Duration) {
	b.s.connected(b, took)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.links = slices.DeleteFunc(b.links, func(old *link) bool {
		if old == l || old.cand.Cluster != l.cand.Cluster {
			return false
		}
		old.replaced.Store(true)
		if b.s.h2 || old.Quiet() == 0 {
			return false
		}
		old.Close()
		return true
	})
}

// drop closes a link that no request has found for a while.
func (b *backend) drop(l *link) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if i := slices.Index(b.links, l); i >= 0 && l.Quiet() >= inflight.QuietEnough {
		b.links = slices.Delete(b.links, i, i+1)
		l.Close()
	}
}
