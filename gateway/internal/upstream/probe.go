package upstream

import (
	"context"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/balance"
)

// Dial opens a connection to a pod of one cluster, if residency, fence and access rules allow that. It is no call: it counts
// neither for nor against the cluster, and the Conn has no Attempt.
func (s *Search) Dial(ctx context.Context, cluster federation.ClusterName) (Conn, error) {
	in := s.input()
	in.Takes, in.Fails = nil, nil // asking would use up a trial
	for _, cand := range balance.Order(in) {
		if cand.Cluster != cluster {
			continue
		}
		if err := s.Permitted(cand); err != nil {
			return Conn{}, err
		}
		if err := s.Authorize(cand); err != nil {
			return Conn{}, err
		}
		if cand.Local {
			return s.openLocal(ctx)
		}
		return s.openPeer(ctx, cand, 1)
	}
	return Conn{}, ErrEmptyRoute
}
