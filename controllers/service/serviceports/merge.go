// Package serviceports says which ports an import has, and which ports of a service this cluster's gateways do not carry.
//
// It owns the message of the condition ProtocolsSupported, so that exports and imports agree. That message never names a TCP port.
// The package is pure, so any goroutine may call it.
package serviceports

import (
	"slices"

	"github.com/causeway-mesh/causeway/federation"
)

// Merge unites the ports of a service's exports, which are sorted by order. Where two differ about a number and
// protocol or about a name, the older export counts (KEP-1645). The result is sorted by number and protocol.
func Merge(exports []federation.Export) (ports []federation.ExportedPort) {
	for _, x := range exports {
		for _, p := range x.AllPorts() {
			clash := slices.ContainsFunc(ports, func(q federation.ExportedPort) bool {
				return q.Of(x.Service) == p.Of(x.Service) || q.Name == p.Name
			})
			if !clash {
				ports = append(ports, p)
			}
		}
	}
	slices.SortFunc(ports, func(a, b federation.ExportedPort) int {
		return a.Of(federation.ServiceName{}).Compare(b.Of(federation.ServiceName{}))
	})
	return ports
}
