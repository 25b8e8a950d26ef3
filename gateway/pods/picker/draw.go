package picker

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	"github.com/causeway-mesh/causeway/gateway/pods/endpoint"
	"github.com/causeway-mesh/causeway/gateway/rendezvous"
)

// rank is the set of a pod's drawbacks, each of which outweighs all before it, as in routing.Rank.
type rank uint8

const (
	rankDrained   rank = 1 << iota // its zone is drained
	rankUnchecked                  // it is new, and its first health check is under way
	rankDegraded                   // it serves worse than its siblings
	rankAvoided                    // it has failed this request
	rankFailing                    // it fails the health check
	rankSilent                     // it does not react to a probe
	rankClosed                     // it has just refused a datagram
)

// standing is the part of a pod's rank that is the same for all calls. It alone counts for a client with affinity.
func (p *Pod) standing(now time.Duration) rank {
	if now < p.closedUntil {
		return p.marks | rankClosed
	}
	return p.marks
}

func (p *Pod) rank(avoid []uint32, now time.Duration, turn degraded.Turn) rank {
	r := p.standing(now)
	if !p.health.Takes(now, turn, degraded.Kind{}, rand.Float64()) {
		r |= rankDegraded
	}
	if slices.Contains(avoid, p.ID) {
		r |= rankAvoided
	}
	return r
}

// pickNear is pick among the preferred pods, if nothing speaks against one of them.
func (s *service) pickNear(preferred []string, avoid []uint32, now time.Duration) (chosen *Pod, another bool) {
	if len(preferred) == 0 {
		return s.pick(avoid, now)
	}
	near := s.zone(preferred)
	first, rank := draw(near, (*Pod)(nil).is, avoid, now, degraded.Own)
	if first == nil || rank > 0 {
		return s.pick(avoid, now)
	}
	second, rank := draw(near, first.is, avoid, now, degraded.Fallback)
	if second != nil && rank == 0 {
		return lessLoaded(first, second), true
	}
	second, rank = draw(s.tiers, first.is, avoid, now, degraded.Fallback)
	return first, second != nil && rank == 0
}

func (p *Pod) is(o *Pod) bool { return p == o }

// pick returns the less loaded of two random pods of the best rank, and whether both have rank 0. Load does not count for
// a doubted pod: a pod that fails has little of it, and a pod that hangs needs requests to show its cure. There must be a pod.
func (s *service) pick(avoid []uint32, now time.Duration) (chosen *Pod, another bool) {
	first, firstRank := draw(s.tiers, (*Pod)(nil).is, avoid, now, degraded.Own)
	second, secondRank := draw(s.tiers, first.is, avoid, now, degraded.Fallback)
	if second == nil || secondRank > firstRank {
		return first, false
	}
	return lessLoaded(first, second), secondRank == 0
}

func lessLoaded(first, second *Pod) *Pod {
	if second.load < first.load && !doubted(first) && !doubted(second) {
		return second
	}
	return first
}

func doubted(p *Pod) bool { return p.health.State() != degraded.Trusted }

// draw returns any pod of the best rank with equal chance, leaving some out. It shuffles only as far as it has to look.
func draw(tiers []tier, except func(*Pod) bool, avoid []uint32, now time.Duration, turn degraded.Turn) (best *Pod, bestRank rank) {
	for _, t := range tiers {
		for i := 0; i < len(t.pods) && (best == nil || bestRank > t.marks); i++ { // no rank is less than its marks
			j := i + rand.IntN(len(t.pods)-i)
			t.pods[i], t.pods[j] = t.pods[j], t.pods[i]
			p := t.pods[i]
			if except(p) {
				continue
			}
			if rank := p.rank(avoid, now, turn); best == nil || rank < bestRank {
				best, bestRank = p, rank
			}
		}
	}
	return best, bestRank
}

// shortlist is the first few pods to dial, found without looking at the others. It is empty for a small service, whose
// dialOrder costs little. Without affinity it leaves out tried.
func (s *service) shortlist(tried *Pod, r endpoint.Request, sticky bool, avoid []uint32, now time.Duration) []string {
	if len(s.pods) <= 2*rendezvous.Depth {
		return nil
	}
	addresses := make([]string, 0, rendezvous.Depth)
	if sticky {
		return s.top(addresses, r)
	}
	listed := func(p *Pod) bool { return p == tried || slices.Contains(addresses, p.Address) }
	for range rendezvous.Depth {
		if p, _ := draw(s.tiers[:1], listed, avoid, now, degraded.Fallback); p != nil {
			addresses = append(addresses, p.Address)
		}
	}
	return addresses
}

// dialOrder lists the addresses by rank, in groups of the same marks, with or without silent pods.
// Within its rank, tried comes last.
func (s *service) dialOrder(tried *Pod, avoid []uint32, now time.Duration, silent bool) (groups [][]string) {
	pods := slices.DeleteFunc(slices.Clone(s.pods), tried.is)
	rand.Shuffle(len(pods), func(i, j int) { pods[i], pods[j] = pods[j], pods[i] })
	pods = append(pods, tried)
	slices.SortStableFunc(pods, func(a, b *Pod) int {
		return cmp.Or(cmp.Compare(a.marks, b.marks), cmp.Compare(a.rank(avoid, now, degraded.Fallback), b.rank(avoid, now, degraded.Fallback)))
	})
	for i, p := range pods {
		if p.marks >= rankSilent && !silent {
			break
		}
		if i == 0 || p.marks != pods[i-1].marks {
			groups = append(groups, nil)
		}
		groups[len(groups)-1] = append(groups[len(groups)-1], p.Address)
	}
	return groups
}
