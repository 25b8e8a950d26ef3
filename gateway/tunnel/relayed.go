package tunnel

import (
	"cmp"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/tunnel/internal/tcpinfo"
)

const (
	// maxRelayedShared takes the place of maxShared on a relayed path, where each tunnel counts against the relay's limits.
	maxRelayedShared = 4
	// relayedDials is how many direct dials a relayed one may take as long as: both links may need one first.
	relayedDials = 3
)

// Via is the cluster that relays the tunnel; empty is none.
func (t *Tunnel) Via() federation.ClusterName { return t.cfg.Via }

// RelayLeaving says whether the gateway that relays the tunnel is going.
func (t *Tunnel) RelayLeaving() bool {
	below, relayed := tcpinfo.Below(t.conn).(*Conn)
	return relayed && below.s.Leaving()
}

// Relayed shows the paths to a cluster that lead through a relay.
func (s *Set) Relayed(c federation.ClusterName) (views []View) {
	paths := s.list()
	i, _ := slices.BinarySearchFunc(paths, c, func(p *Path, c federation.ClusterName) int { return cmp.Compare(p.key.Cluster, c) })
	for ; i < len(paths) && paths[i].key.Cluster == c; i++ {
		if paths[i].key.Via != "" {
			views = append(views, paths[i].View())
		}
	}
	return views
}
