package policystore

import (
	"context"
	"errors"
	"fmt"
	"log/slog"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/schema"
)

// PutRemoval publishes a removal by this cluster. The same transaction deletes this cluster's admissions
// of the removed one. A removal cannot
// be withdrawn, and one that is there already stays as it is.
func (s *Store) PutRemoval(ctx context.Context, r federation.Removal) error {
	return s.writer.putRemoval(ctx, r, 0)
}

// PutRemovalAt is PutRemoval for one that was decided on a State, whose ContentRevision is known. If a charter,
// an admission or a removal was written since, the error is ErrStale.
func (s *Store) PutRemovalAt(ctx context.Context, r federation.Removal, known uint64) error {
	return s.writer.putRemoval(ctx, r, known)
}

// InheritRemovals signs the removals that count only by an author that is about to go, so that a member that starts
// empty never finds the store without them. It gives up after one RequestTimeout, because that author must not put off
// its own end. Those that are left are written once it has gone.
func (s *Store) InheritRemovals(ctx context.Context, from federation.ClusterName) {
	ctx, cancel := s.conn.etcd.WithTimeout(ctx)
	defer cancel()
	for c, r := range s.State().Removed {
		current := s.State().Removed[c] // the copies so far may have reached the limit
		if from != "" && current.onlySigner == from && s.writer.putRemoval(ctx, r.Removal, 0) != nil {
			return
		}
	}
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

// removalKeeper writes the accepted removals that the store has lost: by a restore, or because their author
// has left. Clusters that join later need them. It has a goroutine of its own.
type removalKeeper struct {
	log          *slog.Logger
	conn         *connection
	view         *view
	registration *registration
	writer       *writer
}

func (k *removalKeeper) run(ctx context.Context) {
	for ctx.Err() == nil {
		if k.writeOne(ctx) {
			k.conn.pause(ctx)
			continue
		}
		select {
		case <-ctx.Done():
		case <-k.view.removalsChanged:
		}
	}
}

// writeOne tries to write one removal that is due, and reports whether it is worth looking again.
func (k *removalKeeper) writeOne(ctx context.Context) (again bool) {
	state := k.view.state()
	for _, r := range state.Removed {
		if !r.due {
			continue
		}
		if !k.registration.confirmed() {
			return true
		}
		// Every author finds the same one lost. The revision lets the first of them write it.
		switch err := k.writer.putRemoval(ctx, r.Removal, state.ContentRevision); {
		case err == nil:
			k.log.Info("wrote a cluster's removal to the policy store again", "cluster", r.Cluster)
		case errors.Is(err, ErrForbidden):
			return false // an author by the settings, but not by its role
		}
		return true
	}
	return false
}
