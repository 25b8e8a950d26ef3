package egress

import (
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/internal/bulk"
	"github.com/causeway-mesh/causeway/gateway/internal/limits"
)

// pace is bulk.Pace for what a tunnel's stream does not count: datagrams, and connections without one.
func (e *Egress) pace(port federation.ServicePort) func(bytes int) {
	return bulk.Pace(limits.CPU{Room: e.deps.Room, Table: e.deps.Table, Recorder: e.deps.Recorder}, bulk.Flow{Port: port})
}
