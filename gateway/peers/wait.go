package peers

import (
	"context"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/ingress"
)

// A load balancer forwards to a new pod only some time after the pod has started. If the pod were ready
// before that, a rolling update or a node drain would stop the last gateway that peers reach.
const (
	// peersSettle is how long the wait goes on after the latest peer has got in. A peer that is not down dials
	// at least every 3 s. It also covers the 3 s after which a gateway that nobody dials opens tunnels for its peers.
	peersSettle = 5 * time.Second
	// peersPoll is how often a waiting gateway looks.
	peersPoll = 100 * time.Millisecond
)

// peerWait decides when a new gateway has waited long enough for its peers. Times are on a monotonic clock.
type peerWait struct {
	deadline time.Duration
	most     int           // the largest number of callers so far
	quiet    time.Duration // since when no further caller has come, or none is expected
}

// over returns why the wait ends now, or "" if it goes on.
func (w *peerWait) over(t *table.Table, callers []ingress.Caller, now time.Duration) string {
	if len(callers) > w.most || len(callers) == 0 && !t.NoCallers {
		w.most, w.quiet = len(callers), now
	}
	switch settled := now-w.quiet >= peersSettle; {
	case allCall(t, callers):
		return "all peers have connected"
	case settled && len(callers) > 0:
		return "some peers have connected, and no more come"
	case settled:
		return "no peer connects to any gateway of this cluster"
	case now >= w.deadline:
		return "timed out: check the load balancer, and that the gateway's Service has publishNotReadyAddresses"
	}
	return ""
}

// allCall says whether every gateway of every peer is among callers, which are sorted. A peer that has
// registered no address counts with any gateway.
func allCall(t *table.Table, callers []ingress.Caller) bool {
	clusters := callingClusters(callers)
	for name, peer := range t.Peers {
		if _, found := slices.BinarySearch(clusters, name); !found {
			return false
		}
		for _, gw := range peer.Gateways {
			if _, found := slices.BinarySearchFunc(callers, ingress.Caller{Cluster: name, Gateway: gw.Instance}, ingress.Caller.Compare); !found {
				return false
			}
		}
	}
	return true
}

// callingClusters are the clusters of sorted callers; never nil.
func callingClusters(callers []ingress.Caller) []federation.ClusterName {
	out := make([]federation.ClusterName, 0, len(callers))
	for _, c := range callers {
		out = append(out, c.Cluster)
	}
	return slices.Compact(out)
}

// AwaitCallers waits, for limit at most, until peers reach this gateway. It returns false if ctx ends first.
func (p *Planner) AwaitCallers(ctx context.Context, limit time.Duration) bool {
	began := p.deps.Now()
	wait := peerWait{deadline: began + limit, quiet: began}
	ticker := time.NewTicker(peersPoll)
	defer ticker.Stop()
	for {
		if why := wait.over(p.deps.Table(), p.deps.Ingress.Callers(), p.deps.Now()); why != "" {
			p.deps.Log.Info("the wait for peers has ended", "cause", why, "after", (p.deps.Now() - began).Round(time.Millisecond).String())
			return true
		}
		select {
		case <-ctx.Done():
			return false
		case <-ticker.C:
		}
	}
}
