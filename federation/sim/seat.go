package sim

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"net"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/gossip"
	"github.com/causeway-mesh/causeway/federation/identity"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/federation/routing"
	"github.com/causeway-mesh/causeway/federation/sim/memnet"
)

const (
	fedName     = "sim"
	trustDomain = federation.TrustDomain("sim.example.org")
	// thinkEvery is how often an operator judges and computes although nothing is new.
	thinkEvery = 250 * time.Millisecond
)

// seat is one reign of one cluster's operator: the real gossip, and the engine's real step.
type seat struct {
	w       *World
	cluster int
	epoch   uint64
	born    time.Duration
	gossip  *gossip.Gossip
	host    *memnet.Host
	cancel  context.CancelFunc
	done    chan struct{} // closed when Run and thinking have ended
	doomed  atomic.Bool   // its host is about to die, and its listener with it

	operator *operator

	mu        sync.Mutex
	thought   thought
	unchecked []thought                                    // the rounds since the last check
	told      map[federation.ServicePort]federation.Health // to gossip, last
}

// thought is what one round of an operator came to, and what it knew.
type thought struct {
	at       time.Duration
	records  map[federation.ClusterName]map[federation.ServicePort]federation.HeldRecord
	members  map[federation.ClusterName]gossip.MemberState
	verdicts map[federation.ClusterName]federation.Verdict
	stored   *policystore.State
	policies []*federation.Policy // in force
	result   routing.Result
}

// newSeat makes a reign, and starts it.
func (w *World) newSeat(c int, epoch uint64) (*seat, error) {
	ctx, cancel := context.WithCancel(context.Background())
	s := &seat{
		w: w, cluster: c, epoch: epoch, born: w.now(), host: w.net.NewHost(siteOf(c)), cancel: cancel, done: make(chan struct{}),
		operator: newOperator(w, c, epoch),
	}
	s.operator.setStore(w.store.clusters[c].storeCopy)
	s.operator.setHealth(w.clusters[c].said)
	id := w.identities[c]
	cfg := gossip.DefaultConfig()
	cfg.Federation, cfg.Cluster, cfg.Epoch = fedName, clusterName(c), epoch
	if w.plan.Large {
		cfg.LargeAbove = 0
	}
	config := id.ClientConfig(nil, "")
	g, err := gossip.New(cfg, gossip.Deps{
		Listener:    s.host.Listener(),
		ServerTLS:   id.ServerConfig(operators(nil), federation.ALPNGossip),
		ClientTLS:   func(peer federation.ClusterName) *tls.Config { return clientTLS(id, peer) },
		Certificate: func() (*tls.Certificate, error) { return config.GetClientCertificate(nil) },
		VerifyChain: verifyChain(id),
		Dial: func(ctx context.Context, address string) (net.Conn, error) {
			return s.host.Dial(ctx, memnet.Site(address))
		},
		PeerCluster: peerCluster,
		Superseded:  func(uint64) { cancel() },
	})
	if err != nil {
		cancel()
		return nil, err
	}
	s.gossip = g
	g.SetPeers(w.addresses(c))
	go s.run(ctx)
	return s, nil
}

func operators(allowed func(federation.ClusterName) bool) identity.Authorizer {
	return identity.Members(fedName, identity.RoleOperator, func(c federation.ClusterName, _ federation.TrustDomain) bool {
		return allowed == nil || allowed(c)
	})
}

func clientTLS(id *identity.Source, peer federation.ClusterName) *tls.Config {
	only := operators(func(c federation.ClusterName) bool { return c == peer })
	return id.ClientConfig(only, federation.SeatServerName(fedName, peer), federation.ALPNGossip)
}

func verifyChain(id *identity.Source) func([]*x509.Certificate) (federation.ClusterName, error) {
	auth := operators(nil)
	return func(chain []*x509.Certificate) (federation.ClusterName, error) {
		who, err := id.Verify(tls.ConnectionState{PeerCertificates: chain})
		if err == nil {
			err = auth(who)
		}
		return who.Cluster, err
	}
}

func peerCluster(cs tls.ConnectionState) (federation.ClusterName, error) {
	id, err := identity.PeerID(cs)
	return id.Cluster, err
}

func (s *seat) run(ctx context.Context) {
	defer close(s.done)
	var wg sync.WaitGroup
	wg.Go(func() {
		if err := s.gossip.Run(ctx); !s.doomed.Load() {
			s.w.note(err)
		}
	})
	s.think()
	tick := time.NewTicker(s.w.thinkEvery())
	defer tick.Stop()
	for ctx.Err() == nil {
		select {
		case <-ctx.Done():
		case <-tick.C:
			s.think()
		case <-s.operator.wake:
			s.think()
		case <-s.gossip.Changed():
			s.think()
		}
	}
	wg.Wait()
	s.host.Kill()
}

// alive says whether the reign goes on.
func (s *seat) alive() bool {
	if s == nil {
		return false
	}
	select {
	case <-s.done:
		return false
	default:
		return true
	}
}

// last is the newest round.
func (s *seat) last() thought {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.thought
}

// think takes a round, and gives its table to the gateway.
func (s *seat) think() {
	// Virtual time stands still while goroutines run. This lets gossip finish what arrives at this instant, and
	// gives each round a later moment than the last, as a real clock does.
	time.Sleep(time.Microsecond)
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.w.now()
	out, t := s.operator.step(s.exchange, s.w.tunnels.report(s.cluster, now), now)
	if out.Table != nil {
		s.w.tunnels.apply(s.cluster, out.Table)
	}
	if s.w.vigil != nil {
		s.w.vigil.judged(s, t)
		return
	}
	t.records = s.gossip.Records()
	s.thought, s.unchecked = t, append(s.unchecked, t)
}

// rounds are those since the last call, and the newest of all.
func (s *seat) rounds() (since []thought, last thought) {
	s.mu.Lock()
	defer s.mu.Unlock()
	since, s.unchecked = s.unchecked, nil
	return since, s.thought
}

// exchange is the engine's with gossip. The ledger sees what is said before and after each change.
func (s *seat) exchange(a reconcile.Announcement) reconcile.Peers {
	exchange := reconcile.With(s.gossip)
	if s.w.vigil != nil || reflect.DeepEqual(s.told, a.Health) {
		return exchange(a)
	}
	s.told = a.Health
	s.w.write(s)
	peers := exchange(a)
	s.w.write(s)
	s.w.ledger.began(reign{clusterName(s.cluster), s.epoch}, s.w.now())
	return peers
}

// bornOr is when the reign began, or else without one.
func (s *seat) bornOr(without time.Duration) time.Duration {
	if s == nil {
		return without
	}
	return s.born
}
