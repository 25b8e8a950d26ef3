package podwatch

import (
	"crypto/sha256"
	"encoding/binary"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation/degraded"
	"github.com/causeway-mesh/causeway/gateway/endpoint"
	"github.com/causeway-mesh/causeway/gateway/internal/rendezvous"
)

// SetInstance takes the cluster's instance ID, of which the pods' IDs are made.
func (w *Watch) SetInstance(id string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.instance != id {
		w.instance, w.services = id, nil
	}
}

// podID is the same at all gateways of a cluster. Without the cluster's instance ID, trying all addresses does not reveal the pod.
func podID(instance, address string) uint32 {
	sum := sha256.Sum256([]byte(instance + "/" + address))
	return binary.BigEndian.Uint32(sum[:]) | 1
}

// IDOf returns the ID of the pod at an address.
func (w *Watch) IDOf(pod netip.AddrPort) uint32 {
	w.mu.Lock()
	instance := w.instance
	w.mu.Unlock()
	return podID(instance, pod.String())
}

// pickForSession returns the pod that has had a session, or else the first in the order of its key. It passes over those that
// anything speaks against. There must be a pod.
func (s *service) pickForSession(r endpoint.Request, avoid []uint32, now time.Duration) (chosen *Pod, another bool) {
	user := rendezvous.OfSession(r.Session)
	takes := func(p *Pod, ignored rank) bool {
		return p != nil && p.standing(now)&^ignored <= s.tiers[0].marks&^ignored && !slices.Contains(avoid, p.ID) && p.takesSession(r.Session, now)
	}
	if chosen = s.withID(r.SessionPod); !takes(chosen, rankUnchecked) { // to a gateway that has just started, each pod is new
		order, pinned := s.top(make([]string, 0, rendezvous.Depth), endpoint.Request{Client: user.Addr}), chosen
		i := slices.IndexFunc(order, func(address string) bool { p := s.findAddress(address); return p != pinned && takes(p, 0) })
		if i < 0 {
			return s.pick(avoid, now)
		}
		chosen = s.findAddress(order[i])
	}
	second, rank := draw(s.tiers, chosen.is, avoid, now, degraded.Fallback)
	return chosen, second != nil && rank == 0
}

// takesSession says whether the outcomes of a pod's calls let a session go there.
func (p *Pod) takesSession(key uint64, now time.Duration) bool {
	if p.failures == nil {
		p.failures = new(failures)
	}
	chance := rand.Float64()
	if state := p.health.State(); state == degraded.Suspected && p.failures.spares(key, state, now) {
		chance = 1 // or the comparison would count the call as one that it has sent elsewhere
	}
	takes := p.health.TakesSession(now, degraded.Own, degraded.Kind{}, chance, rendezvous.OfSession(key).Fraction("return"))
	return p.failures.spares(key, p.health.State(), now) || takes
}

// withID returns nil if no pod has the ID.
func (s *service) withID(id uint32) *Pod {
	if s.byID == nil && id != 0 {
		s.byID = make(map[uint32]*Pod, len(s.pods))
		for _, p := range s.pods {
			s.byID[p.ID] = p
		}
	}
	return s.byID[id]
}
