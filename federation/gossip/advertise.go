package gossip

import (
	"time"

	"github.com/hashicorp/memberlist"
)

// ownAddress is what this cluster advertises; empty if that is too long for memberlist.
func (p *peerSet) ownAddress() string {
	address := p.cfg.Advertise
	if set := p.own.Load(); set != nil {
		address = *set
	}
	if len(address) > maxAdvertise {
		return ""
	}
	return address
}

// readvertise has memberlist spread an address that has changed. It compares with what memberlist holds,
// because that drops an update which coincides with a refutation.
func (s *swim) readvertise(list *memberlist.Memberlist) {
	if string(list.LocalNode().Meta) != s.delegate.peers.ownAddress() {
		_ = list.UpdateNode(time.Nanosecond) // the broadcast stays queued after the timeout
	}
}
