package engine

import (
	"cmp"
	"reflect"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
)

// SetUnaccepted notes the mistake in a RoutingPolicy of this cluster, so that all members can name it. A policy
// without a Message has none, or has gone.
func (in *localInputs) SetUnaccepted(p federation.UnacceptedPolicy) {
	in.local.mu.Lock()
	defer in.local.mu.Unlock()
	all := in.local.last.Unaccepted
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
	in.local.last.Unaccepted = all
	in.touch()
}

// ForgetUnaccepted is for the beginning of a leader term: policies may have gone since the last.
func (in *localInputs) ForgetUnaccepted() {
	in.local.mu.Lock()
	defer in.local.mu.Unlock()
	in.local.last.Unaccepted = nil
}
