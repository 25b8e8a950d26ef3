package policystore

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/schema"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/signature"
)

func (w *writer) putAdmission(ctx context.Context, a federation.Admission, known uint64, replaces bool) error {
	key := w.keys.Admission(a)
	at, err := w.keys.Parse(key)
	if err != nil || a.Author != w.cluster {
		return fmt.Errorf("admitting %q: %w: not an admission by this cluster, %q", a.Cluster, ErrInvalid, w.cluster)
	}
	return w.request(ctx, "put_admission", func(ctx context.Context, c *clientv3.Client) error {
		b, unregistered, err := w.readAdmission(ctx, c, a)
		if err != nil {
			return err
		}
		value, err := schema.EncodeAdmission(a, b.value)
		if err != nil || b.holds(value) {
			return err
		}
		if _, err := schema.DecodeAdmission(at, value); err != nil {
			return fmt.Errorf("%w: %w", ErrInvalid, err)
		}
		if !unregistered && !replaces {
			return errRegistered(a.Cluster)
		}
		alone, err := w.noneSince(ctx, c, schema.Admissions, "admission", known)
		if err != nil {
			return err
		}
		if !replaces {
			alone = append(alone, w.unregistered(a.Cluster))
		}
		_, err = w.write(ctx, c, key, b, value, 0, alone...)
		if err == nil {
			w.audit.admitted(a, b.value)
		}
		return err
	})
}

func (w *writer) readAdmission(ctx context.Context, c *clientv3.Client, a federation.Admission) (b before, unregistered bool, err error) {
	found, err := w.readKeys(ctx, c, w.keys.Admission(a), w.keys.Member(a.Cluster))
	if err != nil {
		return before{}, false, err
	}
	return found[0], found[1].modified == 0, nil
}

func (w *writer) unregistered(c federation.ClusterName) clientv3.Cmp {
	return clientv3.Compare(clientv3.ModRevision(w.keys.Member(c)), "=", 0)
}

func errRegistered(c federation.ClusterName) error {
	return fmt.Errorf("%w: a cluster is registered as %q", ErrNameTaken, c)
}

// currentRecordsTries is how often a removal insists on endorsing the newest records. A coordinator that keeps writing
// must not put off its own removal.
const currentRecordsTries = 3

// putRemoval fails with ErrStale if an admission or a removal was written after known, unless that is 0.
func (w *writer) putRemoval(ctx context.Context, r federation.Removal, known uint64) error {
	key := w.keys.Removal(w.cluster, r.Cluster)
	at, err := w.keys.Parse(key)
	if err != nil || at.Kind != schema.Removals {
		return fmt.Errorf("removing %q: %w: not the name of a cluster", r.Cluster, ErrInvalid)
	}
	value, err := schema.EncodeRemoval(r)
	if err == nil {
		_, err = schema.DecodeRemoval(at, value)
	}
	if err != nil {
		return fmt.Errorf("removing %s: %w: %w", r.Cluster, ErrInvalid, err)
	}
	tries := 0
	return w.request(ctx, "put_removal", func(ctx context.Context, c *clientv3.Client) error {
		b, err := w.read(ctx, c, key)
		if err != nil {
			return err
		}
		ops, err := w.admissionDeletions(ctx, c, r.Cluster)
		if err != nil {
			return err
		}
		unchanged := []clientv3.Cmp{clientv3.Compare(clientv3.ModRevision(key), "=", b.modified)}
		if _, unreadable := schema.DecodeRemoval(at, b.value); unreadable != nil {
			records, current, err := w.recordsOf(ctx, r.Cluster)
			if err != nil {
				return err
			}
			if tries++; tries <= currentRecordsTries {
				unchanged = append(unchanged, current...)
			}
			value, err := schema.EncodeRemoval(r, records...)
			if err != nil {
				return err
			}
			signed, err := w.signer.Sign(key, value)
			if err != nil {
				return err
			}
			// First, so that a watcher never sees the cluster merely lose its admission.
			ops = append([]clientv3.Op{clientv3.OpPut(key, string(signed))}, ops...)
		}
		conditions, err := w.noneSince(ctx, c, schema.Admissions, "admission or removal", known)
		if err != nil || len(ops) == 0 {
			return err
		}
		_, err = w.commit(ctx, c, b, 0, append(conditions, unchanged...), ops)
		return err
	})
}

// admissionDeletions delete this cluster's admissions of another.
func (w *writer) admissionDeletions(ctx context.Context, c *clientv3.Client, of federation.ClusterName) (ops []clientv3.Op, err error) {
	const limit = 64 // there is one at most; etcd takes 128 operations in a transaction
	found, err := c.Get(ctx, w.keys.Of(schema.Admissions, w.cluster)+string(of)+"/", clientv3.WithPrefix(), clientv3.WithKeysOnly(), clientv3.WithLimit(limit))
	if err != nil {
		return nil, err
	}
	for _, kv := range found.Kvs {
		if at, err := w.keys.Parse(string(kv.Key)); err == nil && at.Kind == schema.Admissions {
			ops = append(ops, clientv3.OpDelete(string(kv.Key)))
		}
	}
	return ops, nil
}

// recordDigest includes the revision, so that a record counts no more if it is written back later.
func recordDigest(i item) schema.Digest {
	return schema.DigestOf(i.key, i.revision, sha256.Sum256(i.value))
}

// charterDigest has no revision, so that it survives a restore. Charters have their own sequence.
func charterDigest(i item) schema.Digest { return schema.DigestOf(i.key, 0, sha256.Sum256(i.value)) }

// coordinatorOf returns the cluster that a record names as its signer; "" for any other value. It verifies nothing.
func coordinatorOf(keys schema.Keys, i item) federation.ClusterName {
	if !keys.KindOf(i.key).Coordinated() {
		return ""
	}
	content, _ := signature.Content(i.value) // an unreadable value names nobody
	coordinator, _ := schema.Coordinator(content)
	return coordinator
}

// recordsOf returns the accepted records that a cluster has signed, and the conditions that the store has no newer ones.
func (w *writer) recordsOf(ctx context.Context, c federation.ClusterName) (records []schema.Digest, current []clientv3.Cmp, err error) {
	answer := make(chan schema.Snapshot, 1)
	select {
	case w.snapshots <- answer:
	case <-ctx.Done():
		return nil, nil, errBusy
	}
	held := <-answer
	for _, one := range slices.Backward(held.Items) { // rollouts before drills
		if i := (item{one.Key, one.Value, one.Revision}); len(records) < schema.MaxEndorsedRecords && coordinatorOf(w.keys, i) == c {
			records = append(records, recordDigest(i))
		}
	}
	return records, []clientv3.Cmp{w.unchangedSince(schema.Rollouts, held.Revision), w.unchangedSince(schema.DrillRuns, held.Revision)}, nil
}

// unchangedSince is the condition that no key of a kind was written after a revision.
func (w *writer) unchangedSince(kind schema.Kind, revision uint64) clientv3.Cmp {
	return clientv3.Compare(clientv3.ModRevision(w.keys.All(kind)), "<", int64(revision)+1).WithPrefix() //nolint:gosec // etcd's own
}

// endorseCharter endorses this cluster's copy of the charter, if its signature is still valid.
func (w *writer) endorseCharter(ctx context.Context) error {
	return w.request(ctx, "renew", func(ctx context.Context, c *clientv3.Client) error {
		found, err := c.Get(ctx, w.keys.Charter(w.cluster))
		if err != nil || len(found.Kvs) == 0 {
			return err
		}
		charter, key := itemOf(found.Kvs[0]), w.keys.Endorsement(w.cluster)
		if content, _ := w.signer.Inspect(charter.key, charter.value); content == nil {
			return nil
		}
		b, err := w.read(ctx, c, key)
		if err != nil {
			return err
		}
		value, err := schema.EncodeEndorsement(charterDigest(charter), b.value)
		if err == nil && !b.holds(value) {
			_, err = w.write(ctx, c, key, b, value, 0)
		}
		return err
	})
}

func (w *writer) putCopies(ctx context.Context, keys []string, values map[string][]byte) error {
	return w.request(ctx, "inherit", func(ctx context.Context, c *clientv3.Client) error {
		found, err := w.readKeys(ctx, c, keys...)
		if err != nil {
			return err
		}
		var puts []clientv3.Op
		for i, key := range keys {
			if found[i].holds(values[key]) {
				continue
			}
			signed, err := w.signer.Sign(key, values[key])
			if err != nil {
				return err
			}
			puts = append(puts, clientv3.OpPut(key, string(signed)))
		}
		if len(puts) > 0 {
			_, err = w.commit(ctx, c, found[0], 0, nil, puts)
		}
		return err
	})
}

// Two kinds of value must outlive their signature, and may have no cluster that can write them again. A value that
// is still trusted endorses them by their digest:
//   - A removal lists the records of rollouts and drills that the removed cluster has signed as the coordinator.
//   - A dismissed author endorses its last charter, which leads a member that starts empty to the authors of today.
//     That gives it no way to change the charter: the store still refuses its writes to that key.

// errEndorsed says that a value was not signed again, and need not be.
var errEndorsed = errors.New("the value is endorsed")
