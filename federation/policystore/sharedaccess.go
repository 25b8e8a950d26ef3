package policystore

import (
	"cmp"
	"context"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/access"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/schema"
)

// PutSharedAccess replaces what this cluster tells about access to a service. An empty value is deleted.
func (s *Store) PutSharedAccess(ctx context.Context, shared access.Shared) error {
	w := s.writer
	key := w.keys.SharedAccess(w.cluster, shared.Service)
	if shared.Empty() {
		return w.remove(ctx, "delete_access", key)
	}
	return w.request(ctx, "put_access", func(ctx context.Context, c *clientv3.Client) error {
		b, err := w.read(ctx, c, key)
		if err != nil {
			return err
		}
		value, err := schema.EncodeSharedAccess(shared, b.value)
		if err != nil || b.holds(value) {
			return err
		}
		_, err = w.write(ctx, c, key, b, value, 0)
		return err
	})
}

// sharedAccess is State.SharedAccess.
func (r *replica) sharedAccess() map[federation.ServiceName][]access.Shared {
	return grouped(r.last.SharedAccess, r.shared, func(s access.Shared) federation.ServiceName { return s.Service },
		func(a, b access.Shared) int { return cmp.Compare(a.Cluster, b.Cluster) })
}
