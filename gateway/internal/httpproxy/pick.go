package httpproxy

import (
	"cmp"
	"hash/maphash"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation/degraded"
	"github.com/causeway-mesh/causeway/gateway/internal/podset"
)

// Choice says which pod has a request.
type Choice struct {
	// Pod is for Want.Avoid. It is never 0, and means something only to the gateway that has chosen.
	Pod uint32
	// Another says that a retry would find another pod that is neither avoided nor degraded.
	Another bool
}

// service is the pods of one service port.
type service struct {
	pods   *podset.Set[*pod]
	aside  []string // the endpoints of the pods that are set aside
	order  []int    // the pods' indexes, as the last draw has left them
	usedAt time.Time
}

func newService() *service { return &service{pods: podset.New(newPod)} }

// pod is an endpoint, and our connections to it. When the table drops it, it gets no new request, and they idle out.
type pod struct {
	address string
	at      netip.AddrPort
	id      uint32
	load    int // open exchanges
	health  *degraded.Target
	aside   bool    // it does not answer; see podwatch
	idle    []*Conn // HTTP/1; the last one was used last
	shared  []*Conn // HTTP/2
}

var podSeed = maphash.MakeSeed()

func newPod(address string, at netip.AddrPort, health *degraded.Target) *pod {
	return &pod{address: address, at: at, health: health, id: uint32(maphash.String(podSeed, address)) | 1} //nolint:gosec // a hash
}

// setAside marks the pods that do not answer, and no others. addresses are in the order of the endpoints.
func (s *service) setAside(addresses []string) {
	if len(addresses)+len(s.aside) == 0 {
		return
	}
	s.aside = addresses
	for _, p := range s.pods.All() {
		if p.aside = len(addresses) > 0 && addresses[0] == p.address; p.aside {
			addresses = addresses[1:]
		}
	}
}

// rank is 0 for a pod that nothing speaks against. One that has failed this request comes after a
// degraded one, and one that does not answer is the last choice.
func (p *pod) rank(avoid []uint32, now time.Time, turn degraded.Turn) (rank int) {
	if !p.health.Takes(now.Sub(epoch), turn, degraded.Kind{}, rand.Float64()) {
		rank++
	}
	if slices.Contains(avoid, p.id) {
		rank += 2
	}
	if p.aside {
		rank += 4
	}
	return rank
}

// pickNear is pick among the preferred pods, which are sorted, if nothing speaks against one of them.
func (s *service) pickNear(preferred []string, avoid []uint32, now time.Time) (chosen *pod, another bool) {
	if len(preferred) == 0 {
		return s.pick(avoid, now)
	}
	elsewhere := func(p *pod) bool { _, near := slices.BinarySearch(preferred, p.address); return !near }
	first, rank := s.draw(elsewhere, avoid, now, degraded.Own)
	if first == nil || rank > 0 {
		return s.pick(avoid, now)
	}
	second, rank := s.draw(func(p *pod) bool { return p == first || elsewhere(p) }, avoid, now, degraded.Fallback)
	if second != nil && rank == 0 {
		return lessLoaded(first, second), true
	}
	second, rank = s.draw(first.is, avoid, now, degraded.Fallback)
	return first, second != nil && rank == 0
}

func (p *pod) is(o *pod) bool { return p == o }

// pick returns the less loaded of two random pods of the best rank, and whether both have rank 0. Load does not count for
// a doubted pod: a pod that fails has little of it, and a pod that hangs needs requests to show its cure. There must be a pod.
func (s *service) pick(avoid []uint32, now time.Time) (chosen *pod, another bool) {
	first, firstRank := s.draw((*pod)(nil).is, avoid, now, degraded.Own)
	second, secondRank := s.draw(first.is, avoid, now, degraded.Fallback)
	if second == nil || secondRank > firstRank {
		return first, false
	}
	return lessLoaded(first, second), secondRank == 0
}

func lessLoaded(first, second *pod) *pod {
	if second.load < first.load && !doubted(first) && !doubted(second) {
		return second
	}
	return first
}

func doubted(p *pod) bool { return p.health.State() != degraded.Trusted }

// draw returns any pod of the best rank with equal chance, leaving some out. It shuffles only as far as it has to look.
func (s *service) draw(except func(*pod) bool, avoid []uint32, now time.Time, turn degraded.Turn) (best *pod, bestRank int) {
	pods := s.pods.All()
	if len(s.order) != len(pods) {
		s.order = rand.Perm(len(pods))
	}
	for i := range pods {
		j := i + rand.IntN(len(pods)-i)
		s.order[i], s.order[j] = s.order[j], s.order[i]
		p := pods[s.order[i]]
		if except(p) {
			continue
		}
		if rank := p.rank(avoid, now, turn); best == nil || rank < bestRank {
			if best, bestRank = p, rank; rank == 0 {
				break
			}
		}
	}
	return best, bestRank
}

// dialOrder lists the addresses from first on, and the others by rank.
func (s *service) dialOrder(first *pod, avoid []uint32, now time.Time) []string {
	pods := slices.Clone(s.pods.All())
	rand.Shuffle(len(pods), func(i, j int) { pods[i], pods[j] = pods[j], pods[i] })
	slices.SortStableFunc(pods, func(a, b *pod) int {
		return cmp.Compare(a.rank(avoid, now, degraded.Fallback), b.rank(avoid, now, degraded.Fallback))
	})
	order := append(make([]string, 0, len(pods)), first.address)
	for _, p := range pods {
		if p != first {
			order = append(order, p.address)
		}
	}
	return order
}
