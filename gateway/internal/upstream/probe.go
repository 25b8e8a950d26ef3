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
	err := ErrEmptyRoute
	for _, cand := range balance.Order(in) {
		if cand.Cluster != cluster {
			continue
		}

		if err := s.Authorize(cand); err != nil {
			return Conn{}, err
		}
		if cand.Local {
			return s.openLocal(ctx)
		}
		var up Conn
		if up, err = s.openPeer(ctx, nil, cand, dialTimeouts); err == nil || Denied(err) || ctx.Err() != nil {
			return up, err
		}
	}
	return Conn{}, err
}

// dialTimeouts multiplies the usual timeout of an attempt. A client would go on to another cluster, and Dial has none.
const dialTimeouts = 8
