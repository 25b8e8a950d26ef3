package sim

import (
	"context"
	"reflect"
	"sync"
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/gossip"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/reconcile"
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
