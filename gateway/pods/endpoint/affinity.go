package endpoint

import (
	"cmp"
	"context"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/causeway-mesh/causeway/gateway/rendezvous"
	"github.com/causeway-mesh/causeway/gateway/socket"
)

// AffinityTimeout is how long a client's own endpoint may stay silent before the next one is tried.
// Quick would move the client whenever its pod is briefly slow.
const AffinityTimeout = time.Second

// fallbackTime is kept of the caller's budget for the other endpoints.
const fallbackTime = 5 * Quick

// dialSticky tries the client's own endpoint until it refuses or AffinityTimeout is over, and then
// the others in the client's own order.
func (w Wait) dialSticky(ctx context.Context, endpoints []string, r Request) (*socket.Conn, error) {
	order := rank(endpoints, rendezvous.Client{Cluster: r.Cluster, Addr: r.Client})
	if c, over, err := w.DialOwn(ctx, order[0], r.Budget); err == nil || over {
		return c, err
	}
	return w.dial(ctx, order, 1)
}

// DialOwn dials a client's own endpoint until it refuses or AffinityTimeout is over. It leaves a part of the
// caller's budget to the other endpoints. over says that w.Over has ended the wait.
func (w Wait) DialOwn(ctx context.Context, address string, budget time.Duration) (c *socket.Conn, over bool, err error) {
	left, err := min(AffinityTimeout, max(budget/2, budget-fallbackTime)), ErrNone
	for timeout := Quick; left > 0; timeout *= 2 { // each try sends a new SYN, long before the kernel would
		timeout = min(timeout, left)
		left -= timeout
		if c, err = w.try(ctx, address, timeout); err == nil {
			break
		}
		if over = w.Over(err); over || !os.IsTimeout(err) {
			break
		}
	}
	return c, over, err
}

// rank orders "ip:port" endpoints for one client, its own first. The IP decides before the port,
// so that all ports of a service lead the client to the same pod.
func rank(endpoints []string, client rendezvous.Client) []string {
	type scored struct {
		address string
		score   uint64
	}
	all := make([]scored, len(endpoints))
	for i, address := range endpoints {
		ip := address[:max(0, strings.LastIndexByte(address, ':'))]
		all[i] = scored{address, client.Score(ip)}
	}
	slices.SortFunc(all, func(a, b scored) int {
		if a.score != b.score {
			return cmp.Compare(b.score, a.score)
		}
		return cmp.Compare(client.Score(b.address), client.Score(a.address))
	})
	order := make([]string, len(all))
	for i, s := range all {
		order[i] = s.address
	}
	return order
}
