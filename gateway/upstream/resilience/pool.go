package resilience

import "github.com/causeway-mesh/causeway/federation/dataplane/degraded"

// Counts returns the sampled calls that have ended since it was last called, for the ports whose calls may move.
func (b *Book) Counts() degraded.Counts {
	all := degraded.Counts{}
	b.mu.RLock()
	defer b.mu.RUnlock()
	for k, t := range b.targets {
		if !b.pools(k) {
			continue
		}
		t.mu.Lock()
		if counts := t.health.Counts(t.now()); len(counts) > 0 {
			all[degraded.Key(k)] = counts
		}
		t.mu.Unlock()
	}
	return all
}

// Pool takes the counts of the cluster's other gateways.
func (b *Book) Pool(all degraded.Counts) {
	for k, counts := range all {
		b.mu.RLock()
		wanted := b.pools(Key(k))
		b.mu.RUnlock()
		if wanted {
			t := b.Target(Key(k))
			t.mu.Lock()
			t.health.Pool(t.now(), counts)
			t.mu.Unlock()
		}
	}
}

// pools says whether a target is one of several between which calls may move. The caller holds the book's lock.
func (b *Book) pools(k Key) bool {
	route, listed, targets := b.routes[k.Port], false, 0
	for _, tier := range route.Tiers {
		for _, t := range tier.Targets {
			listed, targets = listed || t.Cluster == k.Cluster, targets+1
		}
	}
	return listed && targets > 1 && !policyOf(route).Off
}
