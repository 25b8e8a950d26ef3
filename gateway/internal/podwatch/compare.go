package podwatch

import (
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/degraded"
	"github.com/causeway-mesh/causeway/federation/table"
	"github.com/causeway-mesh/causeway/gateway/internal/answer"
	"github.com/causeway-mesh/causeway/gateway/internal/podset"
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

	mu   sync.Mutex
	pods *podset.Set[*degraded.Target]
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
		s = &siblings{pods: podset.New(func(_ string, _ netip.AddrPort, health *degraded.Target) *degraded.Target { return health })}
		c.ports[port] = s
	}
	s.usedAt = now
	return s
}

// maxDraws bounds the search for a pod that takes a connection. At most two thirds are degraded.
const maxDraws = 16

// draw returns the index of a random one of some of served's endpoints that takes a connection. Its first draws
// are among the preferred ones.
func (s *siblings) draw(served table.Served, some, preferred []string) (i int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pods.Update(served.Endpoints)
	for n := range maxDraws {
		i = rand.IntN(len(some))
		if len(preferred) > 0 && n < maxDraws/2 {
			var found bool
			if i, found = slices.BinarySearch(some, preferred[rand.IntN(len(preferred))]); !found {
				continue
			}
		}
		at, _ := netip.ParseAddrPort(some[i])
		if s.pods.Find(at).Takes(time.Since(epoch), degraded.Own, degraded.Kind{}, rand.Float64()) {
			break
		}
	}
	return i
}

// dialed judges a pod by what becomes of a new connection to it.
func (s *siblings) dialed(c *socket.Conn) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if call := s.pods.Find(c.Remote()).Begin(time.Since(epoch), degraded.Kind{}); call.Sampled() {
		answer.AtPod(c, func(o degraded.Outcome) {
			s.mu.Lock()
			defer s.mu.Unlock()
			call.End(time.Since(epoch), o)
		})
	}
}
