package inflight

import (
	"sync/atomic"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/socket"
)

// Evictable is a connection that can be ended, so that its client makes a new one.
type Evictable interface {
	// Quiet is how long nothing has moved on it.
	Quiet() time.Duration
	Evict()
}

// Place is where a connection has gone.
type Place struct {
	Port    federation.ServicePort
	Cluster federation.ClusterName
	// Pod is zero unless the client has named one.
	Pod federation.PodID
}

// Pinned says that a new connection could go nowhere else.
func (p Place) Pinned() bool { return p.Pod.Name != "" }

// Placement is a connection, flow or stream that lasts for as long as its ends want, unless a Closer has a cause to end it.
type Placement struct {
	Place
	Conn Evictable
	// Session is nil unless it is a TCP connection that is carried unread.
	Session *Session
	// CloseIfUnused is called at each review; may be nil.
	CloseIfUnused func()
	// Dead says whether its pod has stopped acknowledging data; may be nil.
	Dead func(now time.Duration) bool

	member member[Placement]
	ending *ending // nil without a cause; only Closer.Run uses it
}

// Remove ends the review of a placement, if that has begun.
func (p *Placement) Remove() { p.member.remove() }

// Session is a TCP connection that is carried unread.
type Session struct {
	// Conn is this gateway's connection to the client or, with ToPod, to the pod.
	Conn  *socket.Conn
	ToPod bool
	// PeerStops says whether another gateway on its way is stopping, and its deadline if it has told one; may be nil.
	PeerStops func() (deadline time.Time, stopping bool)
	// Detour is nil if it has gone where the route sends it.
	Detour *Detour

	spared atomic.Bool
}

// Spared says whether it was closed in a pause, which is no failure.
func (s *Session) Spared() bool { return s.spared.Load() }

// Preferred says whether a route would give new connections to a cluster: the cluster has a share or, where no
// healthy one has, it is in the first tier that has a good target.
func Preferred(r table.Route, c federation.ClusterName, healthy func(federation.ClusterName) bool) bool {
	shared := false // a healthy cluster has a share
	for _, tier := range r.Tiers {
		for _, t := range tier.Targets {
			if t.Share > 0 && t.Cluster == c {
				return true
			}
			shared = shared || t.Share > 0 && healthy(t.Cluster)
		}
	}
	if shared {
		return false
	}
	for _, tier := range r.Tiers {
		good, here := false, false
		for _, t := range tier.Targets {
			if !t.LastResort && (t.Cluster == c || healthy(t.Cluster)) {
				good, here = true, here || t.Cluster == c
			}
		}
		if good {
			return here
		}
	}
	return true // there is nothing better
}
