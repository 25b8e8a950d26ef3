package tunnel

import (
	"cmp"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/table"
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

// CarrierEnds says whether the tunnel lies on another one that waits for its streams to end: the relay's gateway is
// going, or that tunnel's certificates or keys are due for renewal.
func (t *Tunnel) CarrierEnds() bool {
	below, relayed := tcpinfo.Below(t.conn).(*Conn)
	if !relayed {
		return false
	}
	carrier := below.s.t
	carrier.mu.Lock()
	retired := carrier.leave.retired || carrier.leave.peerRetired
	carrier.mu.Unlock()
	return retired || below.s.Leaving()
}

// Works says whether the path can carry a stream, be it on a tunnel that the peer has dialled.
func (p *Path) Works() bool { return p.State() != table.PathDown || p.worksByPeer() }

// worksByPeer is Lends without the seconds after a cut, in which the peer's tunnels still stand.
func (p *Path) worksByPeer() bool { return p.Lends() && p.prober.PeerOutlivesPath() }

// Relayed shows the paths to a cluster that lead through a relay: none while we can use tunnels that it has dialled.
func (s *Set) Relayed(c federation.ClusterName) (views []View) {
	paths := s.list()
	i, _ := slices.BinarySearchFunc(paths, c, func(p *Path, c federation.ClusterName) int { return cmp.Compare(p.key.Cluster, c) })
	for ; i < len(paths) && paths[i].key.Cluster == c; i++ {
		if paths[i].key.Via != "" {
			views = append(views, paths[i].View())
		} else if paths[i].worksByPeer() {
			return nil
		}
	}
	return views
}
