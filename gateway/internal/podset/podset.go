// Package podset keeps the pods of one service port in step with the route table, as the targets of one degraded.Group.
//
// It leaves to its callers what else they keep of a pod, and which pod gets a call. A Set belongs to one goroutine at a time.
//
// Invariants:
//  1. A pod keeps its value and its target for as long as the table has its address.
//  2. At most two thirds of several pods are degraded at once.
package podset

import (
	"net/netip"

	"github.com/causeway-mesh/causeway/federation/degraded"
)

// Set has a P for each endpoint.
type Set[P any] struct {
	newPod    func(address string, at netip.AddrPort, health *degraded.Target) P
	group     *degraded.Group
	endpoints []string // as the table has them
	pods      []P      // in the same order
	members   map[netip.AddrPort]member[P]
}

type member[P any] struct {
	pod    P
	health *degraded.Target
}

// New returns an empty set. newPod makes the value for an endpoint that is new.
func New[P any](newPod func(address string, at netip.AddrPort, health *degraded.Target) P) *Set[P] {
	group := degraded.NewGroup(degraded.DefaultConfig())
	group.Replicas = true
	return &Set[P]{newPod: newPod, group: group}
}

// Update follows the table. It costs nothing for the same slice as before.
func (s *Set[P]) Update(endpoints []string) {
	if len(endpoints) == len(s.endpoints) && (len(endpoints) == 0 || &endpoints[0] == &s.endpoints[0]) {
		return
	}
	old := s.members
	s.endpoints, s.pods, s.members = endpoints, make([]P, len(endpoints)), make(map[netip.AddrPort]member[P], len(endpoints))
	for i, address := range endpoints {
		at, _ := netip.ParseAddrPort(address) // dialing it tells what is wrong
		m, known := old[at]
		if !known {
			m, known = s.members[at]
		}
		if !known {
			m.health = s.group.Add(address)
			m.pod = s.newPod(address, at, m.health)
		}
		s.pods[i], s.members[at] = m.pod, m
		delete(old, at)
	}
	for _, gone := range old {
		s.group.Remove(gone.health)
	}
	s.group.MaxDegraded = max(1, 2*len(s.members)/3)
}

// All are the pods, in the order of the endpoints. The slice is read only.
func (s *Set[P]) All() []P { return s.pods }

// Find returns the pod at an address. If the table has just dropped it, that is a new one which is compared with no other.
func (s *Set[P]) Find(at netip.AddrPort) P {
	if m, known := s.members[at]; known {
		return m.pod
	}
	return s.newPod(at.String(), at, degraded.NewGroup(degraded.DefaultConfig()).Add(at.String()))
}
