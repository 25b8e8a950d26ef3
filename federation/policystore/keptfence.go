package policystore

import (
	"context"
	"errors"
	"fmt"
	"slices"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/fence"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/schema"
)

// fenceWrites are the changes of kept fences that go into one transaction with a change of their policy. So no
// crash and no lagging watch leaves a moment in which the store lacks the last promotion.
type fenceWrites struct {
	fence.Writes
	conditions []clientv3.Cmp
	ops        []clientv3.Op
}

// add does op if the key is as it was read.
func (f *fenceWrites) add(key string, b before, op clientv3.Op) {
	f.conditions, f.ops = append(f.conditions, clientv3.Compare(clientv3.ModRevision(key), "=", b.modified)), append(f.ops, op)
}

func (f *fenceWrites) audit(a auditor) {
	for _, p := range f.Put {
		a.policy(p, federation.Policy{}, nil)
	}
	for _, id := range f.Delete {
		a.withdrawn(a.keys.Policy(id))
	}
}

// keepFences prepares the writes for the change of a policy from old, as b holds it, to next, which is nil for a
// deletion. It is false if the change must not be made.
//
// They are decided from the view, and committed only if the view lacks no policy and no charter. So all changes of
// fences have one order, in whichever authors they are made.
func (w *writer) keepFences(ctx context.Context, c *clientv3.Client, b before, old, next *federation.Policy) (out fenceWrites, ok bool, err error) {
	st := w.view.state()
	inherited := func(p *federation.Policy) bool { return p.ID == next.ID && p.Active.IsSet() }
	if !old.Active.IsSet() && (next == nil || !next.Active.IsSet() && !slices.ContainsFunc(st.Inherited, inherited)) {
		return out, true, nil
	}
	for _, kind := range []schema.Kind{schema.Policies, schema.Admissions} {
		alone, err := w.noneSince(ctx, c, kind, "the change of", max(st.Revision, 1))
		if errors.Is(err, ErrStale) { // the watch brings it
			err = fmt.Errorf("%w: %w", errContended, err)
		}
		if err != nil {
			return out, false, err
		}
		out.conditions = append(out.conditions, alone...)
	}
	stored := fence.Stored{Policies: st.Policies, Inherited: st.Inherited, Exports: st.Exports, Charter: st.Charter, LastOrder: b.order}
	if old.Order != 0 { // the view may not trust it at the moment
		stored.Policies = append([]*federation.Policy{old}, st.Policies...)
	}
	if next == nil {
		out.Writes, ok = stored.Delete(old)
	} else {
		stored.LastOrder = max(b.order, next.Order)
		out.Writes, ok = stored.Put(next)
	}
	out.ops, err = w.fenceOps(out.Writes)
	return out, ok, err
}

func (w *writer) fenceOps(writes fence.Writes) (ops []clientv3.Op, err error) {
	for i := range writes.Put {
		key := w.keys.Policy(writes.Put[i].ID)
		value, err := schema.EncodePolicy(&writes.Put[i], nil, nil)
		if err == nil {
			value, err = w.signer.Sign(key, value)
		}
		if err != nil {
			return nil, err
		}
		ops = append(ops, clientv3.OpPut(key, string(value)))
	}
	for _, id := range writes.Delete {
		ops = append(ops, clientv3.OpDelete(w.keys.Policy(id)))
	}
	return ops, nil
}
