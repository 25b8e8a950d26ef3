package policystore

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"

	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/etcdclient"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/schema"
)

// republish makes what an accepted store holds of ours what we know of it, byte by byte and so
// with its place in the order; what was written there since it was accepted stays. First come
// the records of rollouts and drills, which whoever may writes, for without them policies would
// be rolled out and drills begin anew; and our registration last, which says that all is there.
// That alone is written unless we may know more than the store.
func (r *refiller) republish(ctx context.Context, client *clientv3.Client, accepted int64, knowsMore bool) error {
	if err := r.raiseOrder(ctx, client, r.view.state().lastOrder()); err != nil {
		return err
	}
	there, err := r.stored(ctx, client)
	if err != nil {
		return err
	}
	own := r.keys.Member(r.cluster)
	forbidden := map[schema.Kind]bool{}
	ops := r.repairs(there, accepted)
	if !knowsMore {
		ops = ops[len(ops)-1:]
	}
	for _, op := range ops {
		key := string(op.KeyBytes())
		at, err := r.keys.Parse(key)
		switch {
		case err != nil || forbidden[at.Kind]:
			continue
		case at.Kind == schema.Rollouts:
			err = r.republishRollout(ctx, client, at, key, accepted)
		default: // another operator of ours may have finished before us, and written on since
			err = r.ifUnchanged(ctx, client, op, revisionOf(there[key]), own, revisionOf(there[own]))
		}
		if errors.Is(err, ErrForbidden) {
			forbidden[at.Kind] = true
			r.log.Warn("the accepted policy store denies this cluster the right to write its data back; check its role in the store", "kind", at.Kind, "error", err)
		} else if err != nil {
			return err
		}
	}
	return nil
}

// republishRollout makes a rollout's record what we know of it, unless the one that is there is further:
// each member brings its own, and one that was cut off before a gate has taken a version back would
// put that in force again.
func (r *refiller) republishRollout(ctx context.Context, client *clientv3.Client, at schema.Ref, key string, accepted int64) error {
	ctx, cancel := r.conn.etcd.WithTimeout(ctx)
	defer cancel()
	for {
		found, err := client.Get(ctx, key)
		if err != nil {
			return r.conn.explain(err)
		}
		var there *mvccpb.KeyValue
		if len(found.Kvs) > 0 {
			there = found.Kvs[0]
			content, _ := r.signer.Inspect(key, there.Value)
			theirs, err := schema.DecodeRollout(at, content, 0)
			ahead := compareProgress(theirs, r.mirror.replica.rollouts.values[key])
			if err == nil && (ahead > 0 || ahead == 0 && there.ModRevision > accepted) {
				return nil
			}
		}
		same := clientv3.Compare(clientv3.ModRevision(key), "=", revisionOf(there))
		put, err := client.Txn(ctx).If(same).Then(clientv3.OpPut(key, string(r.mirror.replica.raw[key].value))).Commit()
		if err != nil || put.Succeeded {
			return r.conn.explain(err)
		}
	}
}

// compareProgress says which of two records of a policy's rollouts was made later. What has ended
// may still be taken back by hand, and nothing follows that but a new version.
func compareProgress(a, b federation.Rollout) int {
	end := func(r federation.Rollout) int {
		return slices.Index([]federation.RolloutPhase{federation.RolloutCompleted, federation.RolloutRolledBack}, r.Phase)
	}
	return cmp.Or(cmp.Compare(a.Order, b.Order), cmp.Compare(a.To, b.To), cmp.Compare(end(a), end(b)), cmp.Compare(a.Wave, b.Wave))
}

// repairs are the operations, in order, that turn the stored values into those that we know.
func (r *refiller) repairs(there map[string]*mvccpb.KeyValue, accepted int64) []clientv3.Op {
	var records, own, gone []clientv3.Op
	member := r.keys.Member(r.cluster)
	for _, key := range slices.Sorted(maps.Keys(r.mirror.replica.raw)) {
		i, has := r.mirror.replica.raw[key], there[key]
		if key == member || has != nil && bytes.Equal(has.Value, i.value) {
			continue
		}
		switch at, err := r.keys.Parse(key); {
		case err != nil:
		case at.Kind == schema.Rollouts: // whoever was first
			records = append(records, clientv3.OpPut(key, string(i.value)))
		case has != nil && has.ModRevision > accepted:
		case at.Kind == schema.DrillRuns:
			records = append(records, clientv3.OpPut(key, string(i.value)))
		case at.Cluster == r.cluster:
			own = append(own, clientv3.OpPut(key, string(i.value)))
		}
	}
	for _, key := range slices.Sorted(maps.Keys(there)) {
		at, err := r.keys.Parse(key)
		_, known := r.mirror.replica.raw[key]
		if err != nil || known || r.mirror.refused[key].revision != 0 || there[key].ModRevision > accepted || at.Kind.Coordinated() {
			continue
		}
		gone = append(gone, clientv3.OpDelete(key)) // it was withdrawn after the backup
	}
	return slices.Concat(records, own, gone, []clientv3.Op{clientv3.OpPut(member, string(r.registration()))})
}

// stored is what the store holds of ours, and the records that coordinators write, by key.
func (r *refiller) stored(ctx context.Context, client *clientv3.Client) (map[string]*mvccpb.KeyValue, error) {
	c, out := r.cluster, map[string]*mvccpb.KeyValue{}
	member := r.keys.Member(c)
	ranges := [][2]string{{member, member + "\x00"}}
	for _, prefix := range append(r.keys.Owned(c), r.keys.All(schema.Rollouts), r.keys.All(schema.DrillRuns)) {
		ranges = append(ranges, [2]string{prefix, clientv3.GetPrefixRangeEnd(prefix)})
	}
	size := etcdclient.NewBatch(etcdclient.PageSize)
	for _, span := range ranges {
		for from, more := span[0], true; more; {
			page, err := r.conn.etcd.Page(ctx, client, from, span[1], 0, size)
			if err != nil {
				return nil, err
			}
			for _, kv := range page.Kvs {
				out[string(kv.Key)] = kv
				from = string(kv.Key) + "\x00"
			}
			more = page.More
		}
	}
	return out, nil
}

func revisionOf(kv *mvccpb.KeyValue) int64 {
	if kv == nil {
		return 0
	}
	return kv.ModRevision
}

// ifUnchanged does op if neither its key nor another has changed since a revision; 0 is that it was
// not there. Otherwise there is nothing left to do, and no error.
func (r *refiller) ifUnchanged(ctx context.Context, client *clientv3.Client, op clientv3.Op, modified int64, other string, otherModified int64) error {
	ctx, cancel := r.conn.etcd.WithTimeout(ctx)
	defer cancel()
	_, err := client.Txn(ctx).If(
		clientv3.Compare(clientv3.ModRevision(string(op.KeyBytes())), "=", modified),
		clientv3.Compare(clientv3.ModRevision(other), "=", otherModified),
	).Then(op).Commit()
	return r.conn.explain(err)
}
