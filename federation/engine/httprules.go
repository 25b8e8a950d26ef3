package engine

import (
	"reflect"

	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// RequireHTTPRules makes each leader term hold back its first table until SetHTTPRules has been called with its epoch:
// for at most 30 s, or 2 s if a lease depends on it. Gateways keep their last table meanwhile. Call it before Lead.
func (e *Engine) RequireHTTPRules() {
	e.local.mu.Lock()
	defer e.local.mu.Unlock()
	if e.local.last.HTTPRules == nil {
		e.local.last.HTTPRules = &reconcile.HTTPRules{}
	}
}

// SetHTTPRules replaces the rules, which the caller must not change afterwards.
func (e *Engine) SetHTTPRules(rules reconcile.HTTPRules) {
	e.local.mu.Lock()
	defer e.local.mu.Unlock()
	if !reflect.DeepEqual(e.local.last.HTTPRules, &rules) {
		e.local.last.HTTPRules = &rules
		e.touch()
	}
}
