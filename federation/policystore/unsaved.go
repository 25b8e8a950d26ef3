package policystore

// An operator that has crashed may know less of its own cluster than the others do: it has published a change, and
// not saved it. It takes an accepted store over, and publishes the change again from its API server. The others wait for
// that, or they would lift a restriction meanwhile. Each waits only for members that know less, so none wait in a circle.

import (
	"context"
	"maps"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/schema"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/signature"
)

// unsavedTimeout is how long a member that has taken the store over gets to publish an unsaved change. The change
// never comes if its object was changed back meanwhile.
const unsavedTimeout = 10 * time.Second

// laggard is a member that has written back from an earlier revision than this cluster knows.
type laggard struct {
	// from is that revision. registered is the one at which it had written all back.
	from       uint64
	registered int64
	// keys are its own that have changed after from, and are still waited for.
	keys []string
	// resumed is when it was first seen to write to the store again.
	resumed time.Time
}

// awaitUnsaved waits until the store has, or has replaced, each value that this cluster knows and its owner did not.
func (r *refiller) awaitUnsaved(ctx context.Context, client *clientv3.Client, accepted int64) error {
	laggards, err := r.laggards(ctx, client, accepted)
	if err != nil {
		return err
	}
	return r.poll(ctx, refillTimeout, func() (bool, error) {
		for _, name := range slices.Collect(maps.Keys(laggards)) {
			switch done, err := r.caughtUp(ctx, client, name, laggards[name]); {
			case err != nil:
				return false, err
			case done:
				delete(laggards, name)
			}
		}
		return len(laggards) == 0, nil
	})
}

func (r *refiller) laggards(ctx context.Context, client *clientv3.Client, accepted int64) (map[federation.ClusterName]*laggard, error) {
	ctx, cancel := r.conn.etcd.WithTimeout(ctx)
	defer cancel()
	resp, err := client.Get(ctx, r.keys.All(schema.Members), clientv3.WithPrefix(), clientv3.WithMinModRev(accepted+1))
	if err != nil {
		return nil, err
	}
	out := map[federation.ClusterName]*laggard{}
	for _, kv := range resp.Kvs {
		at, err := r.keys.Parse(string(kv.Key))
		if from := schema.WrittenBackFrom(kv.Value); err == nil && at.Cluster != r.cluster && from > 0 {
			out[at.Cluster] = &laggard{from: from, registered: kv.ModRevision}
		}
	}
	for key, known := range r.mirror.replica.raw {
		at, err := r.keys.Parse(key)
		if owner := out[at.Cluster]; err == nil && owner != nil && known.revision > owner.from && at.Kind != schema.Members && !at.Kind.Coordinated() {
			owner.keys = append(owner.keys, key)
		}
	}
	return out, nil
}

// caughtUp reports whether a laggard need not be waited for any longer.
func (r *refiller) caughtUp(ctx context.Context, client *clientv3.Client, name federation.ClusterName, l *laggard) (bool, error) {
	ctx, cancel := r.conn.etcd.WithTimeout(ctx)
	defer cancel()
	for ; len(l.keys) > 0; l.keys = l.keys[1:] {
		kv, err := valueAt(ctx, client, l.keys[0], 0)
		if err != nil {
			return false, err
		}
		if kv == nil || kv.ModRevision <= l.registered && !sameContent(kv.Value, r.mirror.replica.raw[l.keys[0]].value) {
			break
		}
	}
	switch {
	case len(l.keys) == 0:
		return true, nil
	case l.resumed.IsZero(): // it may itself be waiting, and writes its presence when that is over
		presence, err := valueAt(ctx, client, r.keys.Presence(name), 0)
		if presence != nil && presence.ModRevision > l.registered {
			l.resumed = time.Now()
		}
		return false, err
	case time.Since(l.resumed) < unsavedTimeout:
		return false, nil
	}
	r.log.Warn("a cluster has not published again what it had not saved; following the accepted policy store without that", "cluster", name, "key", l.keys[0])
	return true, nil
}

// sameContent says whether two values differ in nothing but their signatures.
func sameContent(a, b []byte) bool {
	a, errA := signature.Content(a)
	b, errB := signature.Content(b)
	return errA == nil && errB == nil && schema.Equal(a, b)
}
