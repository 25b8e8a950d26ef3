package endpoint

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/socket"
)

// ErrUnknownPod is returned for a name that none of the service's pods has.
var ErrUnknownPod = errors.New("no pod of that name in our own cluster")

// Request says for whom an endpoint is wanted.
type Request struct {
	// Pod is the name of the only pod that will do; empty is any endpoint.
	Pod string
	// Cluster and Client are where the connection comes from; an invalid Client is unknown, and has
	// no affinity.
	Cluster federation.ClusterName
	Client  netip.Addr
	// First is the endpoint that Order begins with, unless there is a Pod or affinity; empty is any.
	First string
	// Session is the key of a user's session, and SessionPod the ID of the pod that has had it; 0 is none. Connect ignores both.
	Session    uint64
	SessionPod uint32
	// Budget is how long the caller waits in all.
	Budget time.Duration
}

// Connect dials the pod that r names, ready or not; else the client's own endpoint where the
// service has affinity; else any endpoint.
func Connect(ctx context.Context, served table.Served, r Request, w Wait) (*socket.Conn, error) {
	switch {
	case r.Pod != "":
		address, ok := served.Pods[r.Pod]
		if !ok {
			return nil, fmt.Errorf("%w: %q", ErrUnknownPod, r.Pod)
		}
		return w.dial(ctx, []string{address}, 0)
	case served.Affinity && r.Client.IsValid() && len(served.Endpoints) > 1:
		return w.dialSticky(ctx, served.Endpoints, r)
	default:
		return Dial(ctx, served.Endpoints, w)
	}
}
