package engine

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/policystore/pace"
)

// publisher writes this cluster's exports, policies, drains and drills to the policy store.
type publisher struct {
	store  *storeClient
	writes *pace.Limiter
}

// ErrNoStore is returned while there is no policy store to publish to: none is
// configured, or this replica does not lead.
var ErrNoStore = errors.New("the policy store is not connected yet")

// ErrPaced is returned for an object that changes more often than Config.WriteInterval allows. Try again with its newest version.
var ErrPaced = errors.New("it changes too often, so its newest version is published within a few seconds")

// writeBurst is how many writes of one object go out at once before Config.WriteInterval applies.
const writeBurst = 60

// paced calls write, unless the object has had its share of writes and the stored state does not make the change urgent.
func paced[V any](w *publisher, key string, value V, urgent func(*policystore.State) bool, write func(*policystore.Store) (V, error)) (V, error) {
	store, err := w.store.writer()
	if err != nil {
		return value, err
	}
	if !w.writes.Allows(key, time.Now()) {
		if state := w.store.snapshot().state; state != nil && !urgent(state) {
			return value, ErrPaced
		}
	}
	if value, err = write(store); err == nil {
		w.writes.Count(key, time.Now())
	}
	return value, err
}

// SetExport publishes one of our exports and returns it with its place in the
// global order. It is idempotent, and bounded by the store's request timeout.
func (w *publisher) SetExport(ctx context.Context, x federation.Export) (federation.Export, error) {
	urgent := func(state *policystore.State) bool {
		stored, policies := state.Exports[x.Service], slices.Concat(state.Policies, state.Inherited)
		if i := slices.IndexFunc(stored, func(o federation.Export) bool { return o.Cluster == x.Cluster }); i >= 0 {
			return pace.UrgentExport(&stored[i], &x, policies)
		}
		return pace.UrgentExport(&federation.Export{}, &x, policies)
	}
	return paced(w, "export "+x.Service.String(), x, urgent, func(s *policystore.Store) (federation.Export, error) { return s.PutExport(ctx, x) })
}

// RemoveExport withdraws one of our exports.
func (w *publisher) RemoveExport(ctx context.Context, svc federation.ServiceName) error {
	store, err := w.store.writer()
	if err != nil {
		return err
	}
	return store.DeleteExport(ctx, svc)
}

// SetPolicy publishes one of our policies; see SetExport.
func (w *publisher) SetPolicy(ctx context.Context, p federation.Policy) (federation.Policy, error) {
	urgent := func(state *policystore.State) bool {
		if i := slices.IndexFunc(state.Policies, func(o *federation.Policy) bool { return o.ID == p.ID }); i >= 0 {
			return pace.UrgentPolicy(state.Policies[i], &p)
		}
		return pace.UrgentPolicy(&federation.Policy{}, &p)
	}
	return paced(w, "policy "+p.ID.String(), p, urgent, func(s *policystore.Store) (federation.Policy, error) { return s.PutPolicy(ctx, p) })
}

// RemovePolicy takes one of our policies out of force.
func (w *publisher) RemovePolicy(ctx context.Context, id federation.PolicyID) error {
	store, err := w.store.writer()
	if err != nil {
		return err
	}
	return store.DeletePolicy(ctx, id)
}

// SetDrain publishes one of our drains; see SetExport. known is the Revision of the View that it
// was decided from, 0 of none; see policystore.Store.PutDrain.
func (w *publisher) SetDrain(ctx context.Context, d federation.Drain, known uint64) (federation.Drain, error) {
	never := func(*policystore.State) bool { return false }
	return paced(w, "drain "+d.ID.String(), d, never, func(s *policystore.Store) (federation.Drain, error) { return s.PutDrain(ctx, d, known) })
}

// RemoveDrain ends one of our drains.
func (w *publisher) RemoveDrain(ctx context.Context, id federation.PolicyID) error {
	store, err := w.store.writer()
	if err != nil {
		return err
	}
	return store.DeleteDrain(ctx, id)
}

// Unregister withdraws our registration, exports and policies, for good: only new
// settings register again. Call it before Unconfigure.
func (w *publisher) Unregister(ctx context.Context) error {
	store, err := w.store.writer()
	if err != nil {
		return err
	}
	if err := w.store.leave(store); err != nil {
		return err
	}
	return store.Unregister(ctx)
}

// SetDrill asks the federation for a drill of this cluster. It is idempotent.
func (w *publisher) SetDrill(ctx context.Context, d federation.Drill) error {
	store, err := w.store.writer()
	if err != nil {
		return err
	}
	return store.PutDrill(ctx, d)
}

// RemoveDrill withdraws a drill of this cluster; a run that is under way ends.
func (w *publisher) RemoveDrill(ctx context.Context, name string) error {
	store, err := w.store.writer()
	if err != nil {
		return err
	}
	return store.DeleteDrill(ctx, name)
}

// SetSharedAccess replaces what this cluster tells other exporters about access to a service. It is idempotent.
func (w *publisher) SetSharedAccess(ctx context.Context, shared access.Shared) error {
	store, err := w.store.writer()
	if err != nil {
		return err
	}
	return store.PutSharedAccess(ctx, shared)
}

// SetExportRules replaces the export rules that this cluster authors; none withdraws them. It is idempotent.
func (w *publisher) SetExportRules(ctx context.Context, rules []federation.ExportRule) error {
	store, err := w.store.writer()
	if err != nil {
		return err
	}
	return store.PutExportRules(ctx, rules)
}
