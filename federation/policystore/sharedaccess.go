package policystore

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/schema"
)

// sharedAccess is the replica's part for access.Shared values. It puts the policies that are stored apart back into them.
type sharedAccess struct {
	keys     schema.Keys
	resolved *shelf[access.Shared]
	// referring are the values with stand-ins, and apart the policies that those refer to; both by key.
	referring map[string]referringAccess
	apart     map[string][]access.Policy
	// changed are the keys of apart that have come or gone since the last State.
	changed map[string]bool
	// spare is State.SpareAccessKeys, unless recount is set.
	spare   []string
	recount bool
}

// referringAccess is a value as it is stored, and the keys that it refers to.
type referringAccess struct {
	stored access.Shared
	keys   []string
}

func newSharedAccess(keys schema.Keys) *sharedAccess {
	return &sharedAccess{
		keys: keys, resolved: newShelf[access.Shared](),
		referring: map[string]referringAccess{}, apart: map[string][]access.Policy{}, changed: map[string]bool{},
	}
}

func (a *sharedAccess) put(key string, stored access.Shared) {
	var refs []string
	a.resolved.put(key, schema.JoinSharedAccess(stored, func(ref string) []access.Policy {
		apartKey := a.keys.AccessPolicies(stored.Cluster, stored.Service.Namespace, ref)
		refs = append(refs, apartKey)
		return a.apart[apartKey]
	}))
	if a.recount = true; len(refs) > 0 {
		a.referring[key] = referringAccess{stored, refs}
	} else {
		delete(a.referring, key)
	}
}

func (a *sharedAccess) putPolicies(key string, policies []access.Policy) {
	a.apart[key], a.changed[key], a.recount = policies, true, true
}

func (a *sharedAccess) drop(key string) {
	_, referred := a.referring[key]
	_, apart := a.apart[key]
	if a.recount = a.recount || referred || apart; apart {
		a.changed[key] = true
	}
	a.resolved.drop(key)
	delete(a.referring, key)
	delete(a.apart, key)
}

func (a *sharedAccess) retain(listed map[string]bool) {
	for _, key := range slices.AppendSeq(slices.Collect(maps.Keys(a.resolved.values)), maps.Keys(a.apart)) {
		if !listed[key] {
			a.drop(key)
		}
	}
}

// byService is State.SharedAccess, given that of the last State.
func (a *sharedAccess) byService(last map[federation.ServiceName][]access.Shared) map[federation.ServiceName][]access.Shared {
	if len(a.changed) > 0 {
		for key, value := range a.referring {
			if slices.ContainsFunc(value.keys, func(ref string) bool { return a.changed[ref] }) {
				a.put(key, value.stored)
			}
		}
		clear(a.changed)
	}
	return grouped(last, a.resolved, func(s access.Shared) federation.ServiceName { return s.Service },
		func(x, y access.Shared) int { return cmp.Compare(x.Cluster, y.Cluster) })
}

// spareKeys is State.SpareAccessKeys.
func (a *sharedAccess) spareKeys() []string {
	if a.recount {
		spare := maps.Clone(a.apart)
		for _, value := range a.referring {
			for _, key := range value.keys {
				delete(spare, key)
			}
		}
		a.spare, a.recount = slices.Sorted(maps.Keys(spare)), false
	}
	return a.spare
}

// putSharedAccess writes a value in one transaction with the policies that it refers to, so no reader lacks them.
func (w *writer) putSharedAccess(ctx context.Context, shared access.Shared) error {
	key := w.keys.SharedAccess(w.cluster, shared.Service)
	if shared.Empty() {
		return w.remove(ctx, "delete_access", key)
	}
	shared, apart := schema.SplitSharedAccess(shared)
	keys, values := []string{key}, [][]byte{nil}
	for ref, policies := range apart {
		value, err := schema.EncodeAccessPolicies(policies)
		if err != nil {
			return err
		}
		keys, values = append(keys, w.keys.AccessPolicies(w.cluster, shared.Service.Namespace, ref)), append(values, value)
	}
	return w.request(ctx, "put_access", func(ctx context.Context, c *clientv3.Client) error {
		found, err := w.readKeys(ctx, c, keys...)
		if err != nil {
			return err
		}
		if values[0], err = schema.EncodeSharedAccess(shared, found[0].value); err != nil {
			return err
		}
		var (
			conditions []clientv3.Cmp
			ops        []clientv3.Op
		)
		for i, key := range keys {
			if conditions = append(conditions, clientv3.Compare(clientv3.ModRevision(key), "=", found[i].modified)); found[i].holds(values[i]) {
				continue
			}
			signed, err := w.signer.Sign(key, values[i])
			if err != nil {
				return err
			}
			ops = append(ops, clientv3.OpPut(key, string(signed)))
		}
		if len(ops) > 0 {
			_, err = w.commit(ctx, c, found[0], 0, conditions, ops)
		}
		return err
	})
}

// accessSweeper deletes this cluster's State.SpareAccessKeys, on a goroutine of its own.
type accessSweeper struct{ writer *writer }

// sweepPause follows each sweep. Every new State that has spare keys causes another, so a failure needs no retry of its own.
const sweepPause = time.Second

func (s *accessSweeper) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.writer.view.spareAccess:
		}
		s.sweep(ctx)
		select {
		case <-ctx.Done():
		case <-time.After(sweepPause):
		}
	}
}

// sweep deletes a key only if nothing in its namespace has been written since the State that shows it as spare.
func (s *accessSweeper) sweep(ctx context.Context) {
	w := s.writer
	st := w.view.state()
	for _, key := range st.SpareAccessKeys {
		at, err := w.keys.Parse(key)
		if err != nil || at.Cluster != w.cluster || !w.registration.confirmed() {
			continue
		}
		err = w.request(ctx, "delete_access", func(ctx context.Context, c *clientv3.Client) error {
			next := int64(st.Revision) + 1 //nolint:gosec // etcd's own
			unchanged := clientv3.Compare(clientv3.ModRevision(w.keys.Namespace(w.cluster, at.Namespace)), "<", next).WithPrefix()
			_, err := c.Txn(ctx).If(unchanged).Then(clientv3.OpDelete(key)).Commit()
			return err
		})
		if err != nil {
			return
		}
	}
}
