package engine

import (
	"cmp"
	"reflect"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
)

// SetUnaccepted notes the mistake in a RoutingPolicy of this cluster, so that all members can name it. A policy
// without a Message has none, or has gone.
func (e *Engine) SetUnaccepted(p federation.UnacceptedPolicy) {
	e.local.mu.Lock()
	defer e.local.mu.Unlock()
	all := e.local.last.Unaccepted
	i, known := slices.BinarySearchFunc(all, p, func(a, b federation.UnacceptedPolicy) int {
		return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
	})
	if !known && p.Message == "" || known && reflect.DeepEqual(all[i], p) {
		return
	}
	if all = slices.Clone(all); known { // snapshots hold the old one
		all = slices.Delete(all, i, i+1)
	}
	if p.Message != "" {
		all = slices.Insert(all, i, p)
	}
	e.local.last.Unaccepted = all
	e.touch()
}

// ForgetUnaccepted is for the beginning of a leader term: policies may have gone since the last.
func (e *Engine) ForgetUnaccepted() {
	e.local.mu.Lock()
	defer e.local.mu.Unlock()
	e.local.last.Unaccepted = nil
}
