package gossip

import (
	"context"
	"maps"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/gossip/internal/healthlog"
)

// linkDeps is what all links share.
type linkDeps struct {
	*env
	peers      *peerSet
	dialer     *dialer
	replicator *replicator

	// A link calls these without holding a lock.
	ownPosition func() healthlog.Position    // how far this cluster has published
	onConnect   func(federation.ClusterName) // a connection is up
	onWelcome   func(*link)                  // the peer has answered hello
	// receive reads a peer's link from a connection that we have dialled.
	receive func(ctx context.Context, conn net.Conn, peer federation.ClusterName, kind byte) error

	syncs atomic.Int64 // how often any link has synced; see firstExchanges
}

// linkSet keeps one outgoing link to each peer.
type linkSet struct {
	deps *linkDeps

	mu      sync.Mutex
	byPeer  map[federation.ClusterName]*link // replaced as a whole, never modified
	cancels map[federation.ClusterName]context.CancelFunc
}

func newLinkSet(deps *linkDeps) *linkSet {
	return &linkSet{deps: deps, byPeer: map[federation.ClusterName]*link{}, cancels: map[federation.ClusterName]context.CancelFunc{}}
}

// all returns every link, up or down. The caller must not modify the map.
func (s *linkSet) all() map[federation.ClusterName]*link {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.byPeer
}

// to returns the link to a peer, or nil.
func (s *linkSet) to(c federation.ClusterName) *link { return s.all()[c] }

// reconcile stops the links of former peers and starts those of new ones, in wg and until ctx ends.
func (s *linkSet) reconcile(ctx context.Context, wg *sync.WaitGroup) {
	peers := s.deps.peers.all()
	s.mu.Lock()
	defer s.mu.Unlock()
	s.byPeer = maps.Clone(s.byPeer)
	for c, cancel := range s.cancels {
		if _, ok := peers[c]; !ok {
			cancel()
			delete(s.cancels, c)
			delete(s.byPeer, c)
		}
	}
	for c := range peers {
		if s.cancels[c] != nil {
			continue
		}
		ctx, cancel := context.WithCancel(ctx) //nolint:gosec // called when the peer leaves, or ends with Run's
		l := newLink(s.deps, c)
		s.cancels[c], s.byPeer[c] = cancel, l
		if s.deps.dialer.carry != nil {
			l.connectCarried()
			continue
		}
		if s.deps.cfg.OutboundOnly {
			wg.Go(func() { l.offerReverse(ctx) })
		}
		wg.Go(func() {
			l.run(ctx)
			s.dropMetric(c)
		})
	}
	assignTurns(s.deps.cfg.Cluster, s.byPeer)
}

// dropMetric deletes the series of a link that has stopped, unless the cluster has a link again.
func (s *linkSet) dropMetric(c federation.ClusterName) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.byPeer[c] == nil {
		s.deps.metrics.links.DeleteLabelValues(string(c))
	}
}

// redial ends the back-off of the link to a peer whose addresses have changed.
func (s *linkSet) redial(c federation.ClusterName) {
	if l := s.to(c); l != nil {
		poke(l.redial)
	}
}

// syncAll has every link send what its peer lacks of this cluster's records.
func (s *linkSet) syncAll() {
	for _, l := range s.all() {
		if s.deps.dialer.carry == nil {
			poke(l.wantSync)
			continue
		}
		_ = l.sync(func(kind byte, _ time.Duration, body []byte) error { return l.put(kind, body) })
	}
}
