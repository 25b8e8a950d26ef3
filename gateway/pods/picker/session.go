package picker

import (
	"crypto/sha256"
	"encoding/binary"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/pods/endpoint"
	"github.com/causeway-mesh/causeway/gateway/rendezvous"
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

// PodToPin returns the ID that a session's cookie gets after a pod has accepted its connection. On a detour that
// stays the ID of the pod that the cookie has named. served is of the table in force, not of the one before the dial.
func (w *Watch) PodToPin(served *table.Served, pinned uint32, accepted netip.AddrPort) uint32 {
	now := time.Since(epoch)
	s := w.lock(served, now)
	defer s.mu.Unlock()
	if own := s.withID(pinned); own != nil && !own.failures.lasts() {
		return pinned
	}
	return podID(s.instance, accepted.String())
}

// Detour says that the call's session has another pod, and keeps it: that pod is listed, and has not failed for long.
func (p *Pick) Detour() bool {
	if p.pinned == nil || p.pinned == p.Pod {
		return false
	}
	p.service.mu.Lock()
	defer p.service.mu.Unlock()
	return !p.pinned.failures.lasts()
}

// substitute returns the address of the pod that the session would get without the picked one; none if all pods have gone meanwhile.
func (p *Pick) substitute(avoid []uint32) []string {
	p.service.mu.Lock()
	defer p.service.mu.Unlock()
	if len(p.service.pods) == 0 {
		return nil
	}
	next, _ := p.service.pickForSession(p.session, nil, append(slices.Clip(avoid), p.Pod.ID), time.Since(epoch))
	return []string{next.Address}
}

// pickForSession returns the pod that has had a session, or else the first in the order of its key. It passes over those that
// anything speaks against. There must be a pod.
func (s *service) pickForSession(key uint64, pinned *Pod, avoid []uint32, now time.Duration) (chosen *Pod, another bool) {
	takes := func(p *Pod, ignored rank) bool {
		if p == nil || slices.Contains(avoid, p.ID) {
			return false
		}
		if p.standing(now)&^ignored <= s.tiers[0].marks&^ignored && p.takesSession(key, s.failuresOnly, now) {
			return true
		}
		p.failures.extend(now)
		return false
	}
	if chosen = pinned; !takes(pinned, rankUnchecked) { // to a gateway that has just started, each pod is new
		order := s.top(make([]string, 0, rendezvous.Depth), endpoint.Request{Client: rendezvous.OfSession(key).Addr})
		i := slices.IndexFunc(order, func(address string) bool { p := s.findAddress(address); return p != pinned && takes(p, 0) })
		if i < 0 {
			return s.pick(avoid, now)
		}
		chosen = s.findAddress(order[i])
	}
	second, rank := draw(s.tiers, chosen.is, avoid, now, degraded.Fallback)
	return chosen, second != nil && rank == 0
}

// takesSession says whether the outcomes of a pod's calls let a session go there. Unless slow pods are to lose their calls,
// a session waits for a pod that has only paused, as a client with affinity does.
func (p *Pod) takesSession(key uint64, failuresOnly bool, now time.Duration) bool {
	stays := func() bool {
		state := p.health.State()
		if p.health.Differs() {
			return p.statuses.spares(key, state, now)
		}
		return failuresOnly && state != degraded.Trusted && p.failures.excused() || p.failures.spares(key, state, now)
	}
	chance := rand.Float64()
	if stays() {
		chance = 1 // or a comparison would count the call as one that it has sent elsewhere
	}
	// Only asking advances the pod's state, so it is asked for a session that stays too, and the new state counts.
	takes := p.health.TakesSession(now, degraded.Own, degraded.Kind{}, chance, rendezvous.OfSession(key).Fraction("return"))
	return stays() || takes
}

// withID returns nil if no pod has the ID.
func (s *service) withID(id uint32) *Pod {
	if s.byID == nil && id != 0 {
		s.byID = make(map[uint32]*Pod, len(s.pods))
		for _, p := range s.byAddress {
			s.byID[p.ID] = p
		}
	}
	return s.byID[id]
}
