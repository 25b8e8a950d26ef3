package engine

import (
	"reflect"

	"github.com/causeway-mesh/causeway/federation/internal/reconcile"
)

// The values of routing by request.
type (
	// HTTPRules are this cluster's HTTPRoutes and GRPCRoutes in compiled form, as of one leader term.
	HTTPRules = reconcile.HTTPRules
	// HTTPRouting is what the last table has made of them; see View.HTTPRouting.
	HTTPRouting = reconcile.HTTPRouting
	// BackendUse says that a rule of one port sends requests, or copies of them, to another.
	BackendUse = reconcile.BackendUse
	// BackendRefusal is why a BackendUse is invalid.
	BackendRefusal = reconcile.BackendRefusal
)

// RequireHTTPRules makes each leader term hold back its first table until SetHTTPRules has been called with its epoch:
// for at most 30 s, or 2 s if a lease depends on it. Gateways keep their last table meanwhile. Call it before Lead.
func (e *Engine) RequireHTTPRules() {
	e.local.mu.Lock()
	defer e.local.mu.Unlock()
	if e.local.last.HTTPRules == nil {
		e.local.last.HTTPRules = &HTTPRules{}
	}
}

// SetHTTPRules replaces the rules, which the caller must not change afterwards.
func (e *Engine) SetHTTPRules(rules HTTPRules) {
	e.local.mu.Lock()
	defer e.local.mu.Unlock()
	if !reflect.DeepEqual(e.local.last.HTTPRules, &rules) {
		e.local.last.HTTPRules = &rules
		e.touch()
	}
}
