package policystore

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/schema"
)

func (w *writer) putDrain(ctx context.Context, d federation.Drain, known uint64) (federation.Drain, error) {
	if d.ID.Origin != w.cluster || !schema.ValidKeyPart(d.ID.Name) {
		return d, fmt.Errorf("publishing drain %s: it does not belong to this cluster, %q", d.ID, w.cluster)
	}
	if err := d.Validate(); err != nil {
		return d, err
	}
	err := w.request(ctx, "put_drain", func(ctx context.Context, c *clientv3.Client) error {
		key := w.keys.Drain(d.ID)
		b, err := w.read(ctx, c, key)
		if err != nil {
			return err
		}
		d.Revision = uint64(b.modified) //nolint:gosec // never negative
		value, err := schema.EncodeDrain(d, b.value)
		if err != nil || b.holds(value) {
			return err
		}
		since := known
		if known > 0 { // whoever wrote this one before has looked at all others
			since = max(known, d.Revision)
		}
		alone, err := w.noneSince(ctx, c, schema.Drains, "drain", since)
		if err != nil {
			return err
		}
		revision, err := w.write(ctx, c, key, b, value, 0, alone...)
		if err == nil {
			d.Revision = revision
			w.audit.drain(d, b.value)
		}
		return err
	})
	return d, err
}

// noneSince is ErrStale if a key of a kind was written after a revision, and else the condition that
// none will have been; revision 0 asks for nothing.
func (w *writer) noneSince(ctx context.Context, c *clientv3.Client, kind schema.Kind, noun string, revision uint64) ([]clientv3.Cmp, error) {
	if revision == 0 {
		return nil, nil
	}
	all, next := w.keys.All(kind), int64(revision)+1 //nolint:gosec // etcd's own
	newer, err := c.Get(ctx, all, clientv3.WithPrefix(), clientv3.WithMinModRev(next), clientv3.WithKeysOnly(), clientv3.WithLimit(1))
	if err == nil && len(newer.Kvs) > 0 {
		err = fmt.Errorf("%w: %s %s was requested in the meantime", ErrStale, noun, newer.Kvs[0].Key)
	}
	return []clientv3.Cmp{w.unchangedSince(kind, revision)}, err
}

func (w *writer) deleteDrain(ctx context.Context, id federation.PolicyID) error {
	if id.Origin != w.cluster {
		return fmt.Errorf("ending drain %s: it does not belong to this cluster, %q", id, w.cluster)
	}
	return w.remove(ctx, "delete_drain", w.keys.Drain(id))
}

// drained are the drains, by ID.
func (r *replica) drained() []federation.Drain {
	gone, fresh := r.drains.changes()
	if len(gone)+len(fresh) == 0 {
		return r.last.Drains
	}
	return slices.SortedFunc(maps.Values(r.drains.values), func(a, b federation.Drain) int {
		return cmp.Or(cmp.Compare(a.ID.Origin, b.ID.Origin), cmp.Compare(a.ID.Name, b.ID.Name))
	})
}
