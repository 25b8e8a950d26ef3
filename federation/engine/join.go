package engine

import (
	"context"
	"crypto/tls"
	"errors"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/join"
)

var errNoInviter = errors.New("this operator redeems no tokens")

// ServeJoins makes the leader redeem tokens with inviter, on its gossip listener. It replaces an
// earlier one.
func (k *trustKeeper) ServeJoins(inviter join.Inviter) {
	k.joins.Store(join.NewServer(k.deps.Identity, inviter, k.deps.Log))
}

// withJoins lets a listener's configuration take newcomers too. They get a configuration of their
// own, whose only protocol is the join's, so none of them is ever taken for a peer.
func (s *shared) withJoins(peers *tls.Config) *tls.Config {
	peers.GetConfigForClient = func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if !slices.Contains(hello.SupportedProtos, federation.ALPNJoin) {
			return nil, nil
		}
		if server := s.joins.Load(); server != nil {
			return server.ConfigFor(hello)
		}
		return nil, errNoInviter
	}
	return peers
}

func (s *shared) serveJoin(ctx context.Context, conn *tls.Conn) {
	if server := s.joins.Load(); server != nil {
		server.Serve(ctx, conn)
	}
}
