package policystore

import (
	"context"
	"fmt"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/causeway-mesh/causeway/federation/policystore/internal/etcdclient"
)

const (
	// keysAtOnce is how many keys without their values one request brings.
	keysAtOnce = 8192
	// valuesAtOnce is how many values are asked for by name at once; etcd takes 128.
	valuesAtOnce = 100
)

// catchUp is readAll for a client that has missed changes, and misses nothing else: the store has
// forgotten them, or an earlier process has kept what was before. It lists the keys of the observed store
// with their revisions, and reads only what it does not have as it is there. Who is trusted has
// not changed by that.
func (w *watcher) catchUp(ctx context.Context, client *clientv3.Client, cause string, got observation) error {
	w.metrics.relists.WithLabelValues(cause).Inc()
	began := time.Now()
	there, at, err := w.list(ctx, client, got.id, etcdclient.NewBatch(keysAtOnce), clientv3.WithKeysOnly())
	if err != nil {
		return err
	}
	if err := w.mirror.compare(there.items, got.id, at); err != nil {
		return err
	}
	var missing []string
	for _, i := range there.items {
		if w.mirror.replica.raw[i.key].revision != i.revision {
			missing = append(missing, i.key)
		}
	}
	found, err := w.values(ctx, client, got.id, missing, at)
	if err != nil {
		return err
	}
	w.mirror.takeAll(there.listed, found.items)
	w.mirror.leftOut(there)
	w.mirror.leftOut(found)
	w.readUpTo(got, false, at, began)
	return nil
}

// values reads keys of store id as they were at a revision.
func (w *watcher) values(ctx context.Context, client *clientv3.Client, id uint64, keys []string, at int64) (found *census, err error) {
	found = w.mirror.replica.census()
	size := etcdclient.NewBatch(valuesAtOnce)
	for len(keys) > 0 {
		var answer *clientv3.TxnResponse
		err := size.Do(func(count int) (err error) {
			count = min(count, len(keys))
			if answer, err = w.together(ctx, client, keys[:count], at); err == nil {
				keys = keys[count:]
			}
			return err
		})
		if err != nil {
			return nil, fmt.Errorf("reading what has changed in the policy store: %w", err)
		}
		if answer.Header.ClusterId != id {
			return nil, errReplaced
		}
		for _, r := range answer.Responses {
			for _, kv := range r.GetResponseRange().Kvs {
				found.add(kv)
			}
		}
	}
	return found, nil
}

func (w *watcher) together(ctx context.Context, client *clientv3.Client, keys []string, at int64) (*clientv3.TxnResponse, error) {
	ctx, cancel := w.conn.etcd.WithTimeout(ctx)
	defer cancel()
	ops := make([]clientv3.Op, 0, len(keys))
	for _, key := range keys {
		ops = append(ops, clientv3.OpGet(key, clientv3.WithRev(at)))
	}
	return client.Txn(ctx).Then(ops...).Commit()
}
