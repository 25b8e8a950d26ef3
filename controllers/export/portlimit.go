package export

import (
	"fmt"
	"maps"
	"sync"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

const (
	// reserveFor is how long ports that were granted count before the view has their export.
	reserveFor = 10 * time.Second
	// askAgainAfter is the pause before an export that has found no room is tried again.
	askAgainAfter = 15 * time.Second
)

// portLimit gives out the cluster's federation.MaxExportedPorts. What is published keeps its ports.
type portLimit struct {
	mu       sync.Mutex
	reserved map[federation.ServiceName]reservation
}

type reservation struct {
	ports int
	until time.Time
}

// grant says why an export cannot have its ports; "" if it can.
func (l *portLimit) grant(view *reconcile.View, want *federation.Export, now time.Time) string {
	asked := want.PortCount()
	if asked <= publishedPorts(view, want.Service) {
		return ""
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	maps.DeleteFunc(l.reserved, func(service federation.ServiceName, r reservation) bool {
		return service == want.Service || now.After(r.until) || publishedPorts(view, service) >= r.ports
	})
	taken := -publishedPorts(view, want.Service)
	for service := range view.Exports {
		taken += publishedPorts(view, service)
	}
	for service, r := range l.reserved {
		taken += r.ports - publishedPorts(view, service)
	}
	if taken+asked > federation.MaxExportedPorts {
		return fmt.Sprintf("a cluster exports at most %d service ports, other exports have %d, and this one asks for %d: export fewer ports", federation.MaxExportedPorts, taken, asked)
	}
	if l.reserved == nil {
		l.reserved = map[federation.ServiceName]reservation{}
	}
	l.reserved[want.Service] = reservation{asked, now.Add(reserveFor)}
	return ""
}

func publishedPorts(view *reconcile.View, service federation.ServiceName) int {
	if have := own(view, service); have != nil {
		return have.PortCount()
	}
	return 0
}
