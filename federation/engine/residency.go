package engine

import (
	"reflect"

	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// RequireLocalResidency makes each leader term publish no table until SetLocalResidency has been called with its epoch.
// Gateways keep their last table meanwhile. Call it before Lead.
func (in *localInputs) RequireLocalResidency() {
	in.local.mu.Lock()
	defer in.local.mu.Unlock()
	if in.local.last.Residency == nil {
		in.local.last.Residency = &reconcile.LocalResidency{}
	}
}

// SetLocalResidency replaces the rules, which the caller must not change afterwards.
func (in *localInputs) SetLocalResidency(rules reconcile.LocalResidency) {
	in.local.mu.Lock()
	defer in.local.mu.Unlock()
	if !reflect.DeepEqual(in.local.last.Residency, &rules) {
		in.local.last.Residency = &rules
		in.touch()
	}
}
