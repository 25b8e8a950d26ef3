package reconcile

import (
	"maps"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// advised remembers the ports whose move the mode Advise holds back. Controllers record an event for
// it, so it is the one change of a decision that wakes them.
type advised struct {
	ports   map[federation.ServicePort]bool
	changes uint64 // the router's, as of the last look
}

// look says whether the set of those ports has changed. changes is the router's count of changes.
func (a *advised) look(decisions map[federation.ServicePort]routing.Decision, changes uint64) bool {
	if changes == a.changes && changes > 0 {
		return false
	}
	a.changes = changes
	var next map[federation.ServicePort]bool // mostly nil: few policies have that mode
	for port, d := range decisions {
		if !d.Advised {
			continue
		}
		if next == nil {
			next = map[federation.ServicePort]bool{}
		}
		next[port] = true
	}
	moved := !maps.Equal(a.ports, next)
	a.ports = next
	return moved
}
