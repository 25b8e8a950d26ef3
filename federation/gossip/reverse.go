package gossip

import (
	"context"
	"crypto/tls"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/internal/backoff"
)

// A link carries frames from the cluster that dials it. Peers cannot dial a cluster that is
// Config.OutboundOnly, so it dials a second connection to each, of kindReverse, on which the roles
// are swapped: the peer runs its link there.

// reverseConn is a connection of kindReverse on its way from the acceptor to a link.
type reverseConn struct {
	conn *tls.Conn
	done chan struct{} // the link closes it when it has finished with conn
}

// offerReverse keeps a reverse connection to the peer up until ctx ends.
func (l *link) offerReverse(ctx context.Context) {
	retry := backoff.Backoff{Min: l.cfg.RedialMin, Max: l.cfg.RedialMax}
	for {
		conn, err := l.dialer.dialPeer(ctx, l.peer, kindReverse)
		if err == nil {
			began := l.now()
			stop := context.AfterFunc(ctx, func() { closeNow(conn) })
			err = l.receive(ctx, conn, l.peer, kindLink)
			stop()
			closeNow(conn)
			if l.now()-began > 2*l.cfg.LinkTimeout {
				retry.Reset()
			}
		}
		l.log.Debug("reverse gossip link is down", "cluster", l.peer, "error", err)
		select {
		case <-ctx.Done():
			return
		case <-time.After(retry.Next()):
		}
	}
}

// adopt gives a peer's reverse connection to its link, and returns when that has finished with it. A
// link that still has another connection after LinkTimeout does not need it.
func (s *linkSet) adopt(ctx context.Context, peer federation.ClusterName, conn *tls.Conn) {
	l := s.to(peer)
	if l == nil {
		return
	}
	offer := reverseConn{conn: conn, done: make(chan struct{})}
	select {
	case l.reverse <- offer:
		<-offer.done
	case <-time.After(l.cfg.LinkTimeout):
	case <-ctx.Done():
	}
}

func outboundOnly(address string) bool {
	return federation.GatewayAddress{Address: address}.OutboundOnly()
}
