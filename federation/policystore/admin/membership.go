package admin

import (
	"slices"
	"strings"
)

// Membership is who belongs to a store.
type Membership struct {
	// StoreID tells stores apart: a restored one has another.
	StoreID uint64
	Peers   []Peer
}

// Peer is a member as the other members know it.
type Peer struct {
	ID uint64
	// Name is empty until the member has started and reached the others.
	Name    string
	URLs    []string
	Learner bool
}

// Named returns the member of a name.
func (m Membership) Named(name string) (Peer, bool) {
	i := slices.IndexFunc(m.Peers, func(p Peer) bool { return p.Name == name })
	if i < 0 {
		return Peer{}, false
	}
	return m.Peers[i], true
}

// InitialCluster is the list with which a new member starts. Every member must have a name.
func (m Membership) InitialCluster() string {
	var parts []string
	for _, p := range m.Peers {
		for _, u := range p.URLs {
			parts = append(parts, p.Name+"="+u)
		}
	}
	slices.Sort(parts)
	return strings.Join(parts, ",")
}
