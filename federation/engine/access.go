package engine

import (
	"context"
	"reflect"

	"github.com/causeway-mesh/causeway/federation/access"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// SetSharedAccess replaces what this cluster tells other exporters about access to a service. It is idempotent.
func (e *Engine) SetSharedAccess(ctx context.Context, shared access.Shared) error {
	store, err := e.store.writer()
	if err != nil {
		return err
	}
	return store.PutSharedAccess(ctx, shared)
}

// RequireAccessPolicies makes each leader term publish no table until SetAccessPolicies has been
// called with its epoch. Gateways keep their last table meanwhile. Call it before Lead.
func (e *Engine) RequireAccessPolicies() {
	e.local.mu.Lock()
	defer e.local.mu.Unlock()
	if e.local.last.Access == nil {
		e.local.last.Access = &reconcile.AccessPolicies{}
	}
}

// SetAccessPolicies replaces the policies, which the caller must not change afterwards.
func (e *Engine) SetAccessPolicies(policies reconcile.AccessPolicies) {
	e.local.mu.Lock()
	defer e.local.mu.Unlock()
	if !reflect.DeepEqual(e.local.last.Access, &policies) {
		e.local.last.Access = &policies
		e.touch()
	}
}
