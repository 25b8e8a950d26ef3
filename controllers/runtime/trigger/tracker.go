package trigger

import (
	"cmp"
	"slices"

	"k8s.io/apimachinery/pkg/types"
	ctrl "sigs.k8s.io/controller-runtime"

	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// tracker compares each View with the one before. Looking at every service after each new export
// would make the time for n exports grow with the square of n.
type tracker struct {
	view func() *reconcile.View // nil: every change concerns everything
	last *reconcile.View
	next int // whose turn it is
}

// changes are the services to look at since the last call, or all.
func (t *tracker) changes() (requests []ctrl.Request, all bool) {
	if t.view == nil {
		return nil, true
	}
	last := t.last
	if t.last = t.view(); last == nil {
		return nil, true
	}
	services, all := t.last.ChangedServices(last)
	for _, name := range services {
		requests = append(requests, ctrl.Request{NamespacedName: types.NamespacedName{Namespace: name.Namespace, Name: name.Name}})
	}
	return requests, all
}

// turnSize is how many services are looked at again although nothing has changed.
const turnSize = 100

// inTurn picks those of all requests whose turn it is.
func (t *tracker) inTurn(all []ctrl.Request) []ctrl.Request {
	slices.SortFunc(all, func(a, b ctrl.Request) int {
		return cmp.Or(cmp.Compare(a.Namespace, b.Namespace), cmp.Compare(a.Name, b.Name))
	})
	if all = slices.Compact(all); t.next >= len(all) {
		t.next = 0
	}
	all = all[t.next:min(t.next+turnSize, len(all))]
	t.next += turnSize
	return all
}
