package policy

import (
	"maps"
	"sync"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// sweeps tells the residency rules that the sweep has removed from those that a finalizer has. The sweep cannot know why
// an object has gone: its namespace or its CRD may have been deleted and created again. Any goroutine may call it.
type sweeps struct {
	mu sync.Mutex
	// Both have the Order of each policy. withdrawn is needed while the view lags behind a finalizer.
	swept, withdrawn map[federation.PolicyID]uint64
}

// Swept returns the Order of each policy of a namespace whose residency rule the sweep has removed.
func (s *sweeps) Swept(namespace string) (orders []uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for id, order := range s.swept {
		if id.Namespace == namespace {
			orders = append(orders, order)
		}
	}
	return orders
}

func (s *sweeps) noteWithdrawn(view *reconcile.View, id federation.PolicyID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	earlier := s.withdrawn
	s.withdrawn = residencyOrders(view, id)
	for other, order := range earlier {
		if p := published(view, other); p != nil && p.Order == order {
			s.withdrawn[other] = order
		}
	}
}

func (s *sweeps) noteSwept(view *reconcile.View, id federation.PolicyID) {
	s.mu.Lock()
	defer s.mu.Unlock()
	found := residencyOrders(view, id)
	maps.DeleteFunc(found, func(id federation.PolicyID, order uint64) bool { return s.withdrawn[id] == order })
	if s.swept == nil {
		s.swept = map[federation.PolicyID]uint64{}
	}
	maps.Copy(s.swept, found)
}

// residencyOrders returns the stored values of one object that have a residency rule.
func residencyOrders(view *reconcile.View, id federation.PolicyID) map[federation.PolicyID]uint64 {
	orders := map[federation.PolicyID]uint64{}
	for _, one := range []federation.PolicyID{id, federation.UnacceptedOf(id)} {
		if p := published(view, one); p != nil && (p.Residency.Asks() || p.Version.Residency.Asks()) {
			orders[one] = p.Order
		}
	}
	return orders
}
