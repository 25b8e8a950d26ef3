package engine

import (
	"reflect"

	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// EveryCluster stands for all members in a rule of an AccessPolicy.
const EveryCluster = reconcile.EveryCluster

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
