package ingress

import (
	"cmp"
	"sync"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// Caller is a peer gateway that has dialled a heartbeat connection to this one, which proves that it
// reaches our address.
type Caller struct {
	Cluster federation.ClusterName
	Gateway string
}

// Compare orders callers by cluster and gateway.
func (c Caller) Compare(o Caller) int {
	return cmp.Or(cmp.Compare(c.Cluster, o.Cluster), cmp.Compare(c.Gateway, o.Gateway))
}

// callers are kept apart from the data tunnels, of which there may be thousands: each report lists them.
type callers struct {
	mu  sync.Mutex
	all map[*tunnel.Tunnel]Caller
}

func (c *callers) add(t *tunnel.Tunnel, h tunnel.Hello) {
	if h.Purpose != tunnel.ForBeats || t.Via() != "" {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.all == nil {
		c.all = map[*tunnel.Tunnel]Caller{}
	}
	c.all[t] = Caller{Cluster: h.Cluster, Gateway: h.Instance} // the cluster is the certificate's
}

func (c *callers) remove(t *tunnel.Tunnel) {
	c.mu.Lock()
	defer c.mu.Unlock()
	delete(c.all, t)
}
