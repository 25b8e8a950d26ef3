package httproute

import (
	"context"
	"sync"
	"time"

	"sigs.k8s.io/controller-runtime/pkg/manager"
)

// freshTimeout is how long a new leader waits for its own lists, before it begins with the routes that it knew before.
const freshTimeout = 500 * time.Millisecond

// everyReplica runs on standbys too.
type everyReplica struct{ manager.RunnableFunc }

// NeedLeaderElection implements manager.LeaderElectionRunnable.
func (everyReplica) NeedLeaderElection() bool { return false }

// standBy follows the routes until this replica is elected, so that its first table does not depend on a list.
func (c *Controller) standBy(ctx context.Context, elected <-chan struct{}) {
	listings, stop := c.watch(ctx)
	defer stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-elected:
			return
		case l := <-listings:
			c.remember(l)
		}
	}
}

// watch lists both kinds anew, and follows them until stop is called.
func (c *Controller) watch(ctx context.Context) (_ <-chan listing, stop func()) {
	var watchers sync.WaitGroup
	ctx, cancel := context.WithCancel(ctx)
	listings := make(chan listing)
	for _, k := range kinds() {
		w := c.watcher
		w.kind, w.out = k, listings
		watchers.Go(func() { w.run(ctx) })
	}
	return listings, func() { cancel(); watchers.Wait() }
}

// remember returns the listing to go by: routes outlast a lost permission.
func (c *Controller) remember(l listing) listing {
	if l.refusal != nil {
		l.objects = c.latest[l.kind].objects
	}
	c.latest[l.kind] = l
	return l
}
