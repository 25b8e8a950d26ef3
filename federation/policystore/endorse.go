package policystore

import (
	"context"
	"crypto/sha256"
	"errors"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/schema"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/signature"
)

// Two kinds of value must outlive their signature, and may have no cluster that can write them again. A value that
// is still trusted endorses them by their digest:
//   - A removal lists the records of rollouts and drills that the removed cluster has signed as the coordinator.
//   - A dismissed author endorses its last charter, which leads a member that starts empty to the authors of today.
//     That gives it no way to change the charter: the store still refuses its writes to that key.

// errEndorsed says that a value was not signed again, and need not be.
var errEndorsed = errors.New("the value is endorsed")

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

// openEndorsed accepts a value whose signature was refused, if it is endorsed.
func (r *replica) openEndorsed(o opened) opened {
	switch endorsement := r.keys.Endorsement(o.at.Cluster); {
	case o.at.Kind == schema.Charters && r.endorsedCharters[endorsement] == charterDigest(o.item):
		o.Origin = signature.Origin{Author: r.held[endorsement].Author}
	case o.at.Kind.Coordinated() && r.endorsedRecords[recordDigest(o.item)] && r.removed.has(coordinatorOf(r.keys, o.item)):
		o.Origin = signature.Origin{}
	default:
		return o
	}
	o.content, o.err = signature.Content(o.value)
	return o
}

// takeEndorsedRecords takes the lists of the removals that count. If a record was refused before, the store is read again.
func (m *mirror) takeEndorsedRecords() {
	before := len(m.replica.endorsedRecords)
	for key, r := range m.replica.removals {
		if len(r.records) == 0 || !m.counts(r.Author, r.Cluster) {
			continue
		}
		for _, d := range r.records {
			m.replica.endorsedRecords[d] = true
		}
		r.records = nil
		m.replica.removals[key] = r
	}
	if len(m.replica.endorsedRecords) == before {
		return
	}
	for key := range m.refused {
		if m.keys.KindOf(key).Coordinated() {
			changed := make(chan struct{})
			close(changed)
			m.trust = changed
			return
		}
	}
}

// endorseSaved keeps the records that an earlier process has accepted before their signer's removal. A removal by
// release 0.5.0 lists none.
func (r *replica) endorseSaved(items []item) {
	for _, i := range items {
		if r.removed.has(coordinatorOf(r.keys, i)) {
			r.endorsedRecords[recordDigest(i)] = true
		}
	}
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
