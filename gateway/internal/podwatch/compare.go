package podwatch

import (
	"maps"
	"math/rand/v2"
	"net/netip"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/degraded"
	"github.com/causeway-mesh/causeway/federation/table"
	"github.com/causeway-mesh/causeway/gateway/internal/answer"
	"github.com/causeway-mesh/causeway/gateway/socket"
)

// comparisons finds the pods that react to a probe, and still serve plain TCP connections worse than their siblings.
type comparisons struct {
	mu    sync.Mutex
	ports map[federation.ServicePort]*siblings
	swept time.Duration
}

// siblings are the pods of one service port.
type siblings struct {
	usedAt time.Duration // guarded by the lock of comparisons

	mu        sync.Mutex
	endpoints []string // as the table has them
	group     *degraded.Group
	pods      map[netip.AddrPort]*degraded.Target
}

var epoch = time.Now()

func (c *comparisons) of(port federation.ServicePort) *siblings {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Since(epoch)
	if now-c.swept > forgetAfter {
		c.swept = now
		maps.DeleteFunc(c.ports, func(_ federation.ServicePort, s *siblings) bool { return now-s.usedAt > forgetAfter })
	}
	s := c.ports[port]
	if s == nil {
		s = &siblings{group: degraded.NewGroup(degraded.DefaultConfig())}
		c.ports[port] = s
	}
	s.usedAt = now
	return s
}

// update follows the table. The caller holds the lock.
func (s *siblings) update(endpoints []string) {
	if len(endpoints) == len(s.endpoints) && &endpoints[0] == &s.endpoints[0] {
		return
	}
	old := s.pods
	s.endpoints, s.pods, s.group.MaxDegraded = endpoints, make(map[netip.AddrPort]*degraded.Target, len(endpoints)), 2*len(endpoints)/3
	for _, address := range endpoints {
		at, _ := netip.ParseAddrPort(address) // dialing it tells what is wrong
		if s.pods[at] = old[at]; old[at] == nil {
			s.pods[at] = s.group.Add(address)
		}
		delete(old, at)
	}
	for _, gone := range old {
		s.group.Remove(gone)
	}
}

// maxDraws bounds the search for a pod that takes a connection. At most two thirds are degraded.
const maxDraws = 16

// draw returns the index of a random one of some of served's endpoints that takes a connection.
func (s *siblings) draw(served table.Served, some []string) (i int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.update(served.Endpoints)
	for range maxDraws {
		i = rand.IntN(len(some))
		at, _ := netip.ParseAddrPort(some[i])
		if s.pods[at].Takes(time.Since(epoch), degraded.Own, degraded.Kind{}, rand.Float64()) {
			break
		}
	}
	return i
}

// dialed judges a pod by what becomes of a new connection to it.
func (s *siblings) dialed(c *socket.Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	pod := s.pods[c.Remote()]
	if pod == nil { // the table has just dropped it
		return
	}
	if call := pod.Begin(time.Since(epoch), degraded.Kind{}); call.Sampled() {
		answer.AtPod(c, func(o degraded.Outcome) {
			s.mu.Lock()
			defer s.mu.Unlock()
			call.End(time.Since(epoch), o)
		})
	}
}
