package policystore

import (
	"cmp"
	"context"
	"log/slog"
	"slices"
	"strings"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/schema"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/signature"
	"github.com/causeway-mesh/causeway/internal/backoff"
)

// A person may accept a store that lacks what was published since the backup that it was
// restored from, or one that knows nobody: a new one, after the old one was lost without a
// backup. To take that over would take routes and policies out of force until each was published
// again, in another order. So each member brings its own keys back to what it knows of them, and
// writes its registration last, as a sign that it has; and nobody takes the store over before
// the others have done so.

// refillTimeout bounds how long members are waited for that do not come back.
const refillTimeout = time.Minute

// refiller writes this cluster's keys back into an accepted store, and waits for the other
// clusters to do the same. The watcher calls it on Run's goroutine. It writes while the writer
// is still blocked, and only reads the mirror.
type refiller struct {
	keys         schema.Keys
	cluster      federation.ClusterName
	pollInterval time.Duration
	log          *slog.Logger
	conn         *connection
	view         *view
	mirror       *mirror
	signer       *signature.Signer
}

// refill is called before an accepted store is taken over.
func (r *refiller) refill(ctx context.Context, client *clientv3.Client, a *schema.Acceptance) error {
	accepted := int64(a.Revision) //nolint:gosec // etcd's own
	seed := cmp.Or(a.Seed, &schema.Seed{})
	missing, err := r.missing(ctx, client, accepted, seed.Absent)
	if err != nil {
		return err
	}
	if len(missing) > 0 {
		r.log.Warn("waiting for clusters to write their data back to the accepted policy store; the last known data stays in force meanwhile", "missing", missing)
	}
	if slices.Contains(missing, r.cluster) {
		knowsMore := a.Seed == nil || seed.StoreID == r.mirror.history.known().id && seed.Revision < r.view.state().Revision
		if err := r.republish(ctx, client, accepted, knowsMore); err != nil {
			return err
		}
	}
	err = r.poll(ctx, refillTimeout, func() (done bool, err error) {
		missing, err = r.missing(ctx, client, accepted, seed.Absent)
		return len(missing) == 0, err
	})
	if err != nil {
		return err
	}
	if len(missing) > 0 {
		r.log.Warn("some clusters have not written their data back in time; following the accepted policy store anyway, and their exports and policies that it lacks are withdrawn", "missing", missing)
	}
	return r.awaitUnsaved(ctx, client, accepted)
}

// poll asks until the answer is yes or an error. It is no error if the time runs out.
func (r *refiller) poll(ctx context.Context, within time.Duration, ask func() (done bool, err error)) error {
	for timeout := time.After(within); ; {
		if done, err := ask(); done || err != nil {
			return err
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-timeout:
			return nil
		case <-time.After(backoff.Jitter(r.pollInterval)):
		}
	}
}

// missing are the members that we know and that have not registered since the store was
// accepted, by name. Of the absent ones, only this cluster can be.
func (r *refiller) missing(ctx context.Context, client *clientv3.Client, accepted int64, absent []federation.ClusterName) ([]federation.ClusterName, error) {
	ctx, cancel := r.conn.etcd.WithTimeout(ctx)
	defer cancel()
	prefix := r.keys.All(schema.Members)
	resp, err := client.Get(ctx, prefix, clientv3.WithPrefix(), clientv3.WithKeysOnly())
	if err != nil {
		return nil, err
	}
	back := map[federation.ClusterName]bool{}
	for _, kv := range resp.Kvs {
		back[federation.ClusterName(strings.TrimPrefix(string(kv.Key), prefix))] = kv.ModRevision > accepted
	}
	var out []federation.ClusterName
	for _, m := range r.mirror.replica.members.values {
		if !back[m.Name] && (m.Name == r.cluster || !slices.Contains(absent, m.Name)) {
			out = append(out, m.Name)
		}
	}
	slices.Sort(out)
	return out, nil
}

// raiseOrder sees to it that the counter gives no place that somebody has.
func (r *refiller) raiseOrder(ctx context.Context, client *clientv3.Client, least uint64) error {
	ctx, cancel := r.conn.etcd.WithTimeout(ctx)
	defer cancel()
	key := r.keys.Order()
	for {
		resp, err := client.Get(ctx, key)
		if err != nil {
			return r.conn.explain(err)
		}
		have, modified := uint64(0), int64(0)
		if len(resp.Kvs) > 0 {
			modified = resp.Kvs[0].ModRevision
			have = schema.DecodeOrder(resp.Kvs[0].Value)
		}
		if have >= least {
			return nil
		}
		same := clientv3.Compare(clientv3.ModRevision(key), "=", modified)
		put, err := client.Txn(ctx).If(same).Then(clientv3.OpPut(key, schema.EncodeOrder(least))).Commit()
		if err != nil || put.Succeeded {
			return r.conn.explain(err)
		}
	}
}

// registration is what this cluster writes last. An operator that cannot sign writes it without the mark,
// which costs less than if it did not come back at all.
func (r *refiller) registration() []byte {
	key := r.keys.Member(r.cluster)
	known := r.mirror.replica.raw[key].value
	marked, err := schema.MarkWrittenBack(known, r.view.state().Revision)
	if err == nil {
		marked, err = r.signer.Sign(key, marked)
	}
	if err != nil {
		return known
	}
	return marked
}
