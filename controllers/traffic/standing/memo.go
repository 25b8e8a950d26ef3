package standing

import (
	"sync"

	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// Memo keeps what a controller has derived from the latest View, so that its objects share the work. The zero value is empty.
type Memo[T any] struct {
	mu    sync.Mutex
	view  *reconcile.View
	value T
}

// Of returns derive(view), and calls it only for another View than the last.
func (m *Memo[T]) Of(view *reconcile.View, derive func(*reconcile.View) T) T {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.view != view {
		m.view, m.value = view, derive(view)
	}
	return m.value
}
