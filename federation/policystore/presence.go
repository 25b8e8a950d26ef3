package policystore

import (
	"context"
	"reflect"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/causeway-mesh/causeway/federation"
)

// presencePause is the least time between two writes of our presence, and between two
// States that nothing but presence tells apart.
const presencePause = 500 * time.Millisecond

// figuresPause is how long the figures of drills under way wait that have only grown: all
// readings of a cluster are some KiB, and etcd keeps each presence until it is compacted.
const figuresPause = 3 * time.Second

// presenceKeeper keeps this cluster's presence key in the store, on a lease. set may be called
// from any goroutine; run has one of its own.
type presenceKeeper struct {
	cluster      federation.ClusterName
	ttl          time.Duration
	conn         *connection
	view         *view
	history      *history
	registration *registration
	writer       *writer
	wake         signal // the presence, the registration or the State has changed

	mu     sync.Mutex
	wanted federation.Presence // what set was last called with
}

func (k *presenceKeeper) set(p federation.Presence) {
	p.Cluster, p.Applied = k.cluster, min(p.Applied, k.view.state().ContentRevision)
	p.IgnoredRemovals = k.view.state().IgnoredRemovals
	k.mu.Lock()
	k.wanted = p
	k.mu.Unlock()
	k.wake.notify()
}

func (k *presenceKeeper) latest() federation.Presence {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.wanted
}

// gone reports whether a State newer than the revision of our last write lacks our key.
func (k *presenceKeeper) gone(written uint64) bool {
	st := k.view.state()
	_, there := st.Presence[k.cluster]
	return !there && st.Revision > written
}

// run holds our lease for as long as ctx and our registration last. After an
// outage longer than the TTL it takes a new one; etcd gives all leases their full time
// anew when it comes back, so whoever renews or replaces within one TTL is never seen
// to be gone.
func (k *presenceKeeper) run(ctx context.Context, client *clientv3.Client) {
	for ctx.Err() == nil {
		if !k.registration.confirmed() {
			select {
			case <-ctx.Done():
			case <-k.wake:
			}
			continue
		}
		if lease, err := k.conn.grant(ctx, k.ttl); err == nil {
			k.present(ctx, client, lease)
		}
		k.conn.pause(ctx)
	}
}

// present renews a lease and keeps our key on it up to date, until the lease is lost, the
// name is no longer ours, or ctx ends.
func (k *presenceKeeper) present(ctx context.Context, client *clientv3.Client, lease clientv3.LeaseID) {
	renewal, stop := context.WithCancel(ctx)
	defer stop()
	alive, err := client.KeepAlive(renewal, lease)
	if err != nil {
		return
	}
	var (
		written  federation.Presence
		isThere  uint64           // the revision of written; 0 while it has to be written
		since    time.Time        // when that was
		adopted  int              // the history's count when last looked at
		writable <-chan time.Time // runs while the next write has to wait
	)
	for {
		said := k.latest()
		if !k.registration.confirmed() {
			revoke(ctx, client, lease)
			return
		}
		if isThere > 0 && k.gone(isThere) {
			isThere = 0 // an old leader of ours took it along with its lease
		}
		if now := k.history.adoptions(); now != adopted {
			isThere, adopted = 0, now // a backup has our lease, with an older presence
		}
		if writable == nil && (isThere == 0 || news(written, said, time.Since(since))) {
			wait, blocked := presencePause, k.conn.health.writable() != nil // a blocked write costs the store nothing
			if revision, err := k.writer.putPresence(ctx, lease, said); err == nil {
				written, isThere, since = said, revision, time.Now()
			} else if !blocked {
				wait = max(wait, k.conn.etcd.RetryMax/2)
			}
			writable = time.After(wait)
		}
		select {
		case <-ctx.Done():
			revoke(ctx, client, lease)
			return
		case _, ok := <-alive:
			if !ok && ctx.Err() == nil {
				return
			}
			if !ok {
				alive = nil // ctx is done
			}
		case <-k.wake:
		case <-writable:
			writable = nil
		}
	}
}

// news says whether a presence is to be told now, some time after the last one.
func news(last, now federation.Presence, after time.Duration) bool {
	if after < figuresPause {
		last, now = outline(last), outline(now)
	}
	return !reflect.DeepEqual(last, now)
}

// outline is a presence without how much there is of what drills measure: that something was
// measured, or has failed, is news; by how many connections is not.
func outline(p federation.Presence) federation.Presence {
	if len(p.Drills) == 0 {
		return p
	}
	drills, calls := p.Drills, p.Calls
	p.Drills, p.Calls = nil, nil
	some := func(d time.Duration) time.Duration { return min(d, 1) }
	for _, r := range drills {
		var checks []federation.StandbyCheck
		for _, c := range r.Checks {
			checks = append(checks, federation.StandbyCheck{Pending: c.Pending, Failed: min(c.Failed, 2)})
		}
		p.Drills = append(p.Drills, federation.DrillReading{
			Checks: checks,
			Drill:  r.Drill, Run: r.Run, Service: r.Service, From: r.From, To: r.To, Injected: r.Injected, Lifted: r.Lifted,
			Detected: some(r.Detected), Decided: some(r.Decided), Active: some(r.Active), FirstSuccess: some(r.FirstSuccess),
			Steady: some(r.Steady), Failback: some(r.Failback), Failed: min(r.Failed, 1), FailbackFailed: min(r.FailbackFailed, 1),
		})
	}
	scopes := p.DrillScopes
	p.DrillScopes = nil
	for _, s := range scopes {
		if all := s.Summary; all != nil {
			s.Summary = &federation.DrillSummary{
				Measured: all.Measured, Failing: min(all.Failing, 1), Unfinished: min(all.Unfinished, 1), Checking: all.Checking,
				Failed: min(all.Failed, 1), Recovery: some(all.Recovery), Failback: some(all.Failback),
			}
		}
		p.DrillScopes = append(p.DrillScopes, s)
	}
	for _, c := range calls { // guards look at their errors
		c.Latency = 0
		p.Calls = append(p.Calls, c)
	}
	return p
}
