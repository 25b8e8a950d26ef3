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
	// holdFor is how long an export that has become invalid keeps its ports, as while its Service is replaced.
	holdFor = 5 * time.Minute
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
		return service == want.Service || now.After(r.until)
	})
	taken := -publishedPorts(view, want.Service)
	for service := range view.Exports {
		taken += publishedPorts(view, service)
	}
	for service, r := range l.reserved {
		taken += max(0, r.ports-publishedPorts(view, service))
	}
	if taken+asked > federation.MaxExportedPorts {
		return fmt.Sprintf("a cluster exports at most %d service ports, other exports have %d, and this one asks for %d: export fewer ports", federation.MaxExportedPorts, taken, asked)
	}
	l.reserve(want.Service, reservation{asked, now.Add(reserveFor)})
	return ""
}

// hold keeps the ports of a published export from newcomers while it is withdrawn.
func (l *portLimit) hold(view *reconcile.View, service federation.ServiceName, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if ports := publishedPorts(view, service); ports > 0 {
		l.reserve(service, reservation{ports, now.Add(holdFor)})
	}
}

// reserve needs l.mu.
func (l *portLimit) reserve(service federation.ServiceName, r reservation) {
	if l.reserved == nil {
		l.reserved = map[federation.ServiceName]reservation{}
	}
	l.reserved[service] = r
}

func publishedPorts(view *reconcile.View, service federation.ServiceName) int {
	if have := own(view, service); have != nil {
		return have.PortCount()
	}
	return 0
}
