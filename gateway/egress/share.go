package egress

import (
	"net"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/table"
	"github.com/causeway-mesh/causeway/gateway/admission"
	"github.com/causeway-mesh/causeway/gateway/socket"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
)

// admit counts a new client against its service's share of descriptors and memory, or counts its refusal.
func (e *Egress) admit(service federation.ServiceName, c net.Conn) bool {
	refusal := admission.NoShare
	if !e.deps.Room.ReservedForOthers(service, c) {
		refusal = e.deps.Room.TakeFor(service)
	}
	if refusal == admission.NoShare {
		e.deps.Recorder.OverShare(service)
	}
	if refusal != "" {
		e.deps.Recorder.Shed(refusal)
	}
	return refusal == ""
}

// leastTimeout is the shortest wait after which a client that closes its connection is taken to have given up.
const leastTimeout = 500 * time.Millisecond

// awaitCPU waits until a new client may start, or counts its refusal.
func (e *Egress) awaitCPU(l listener, c *socket.Conn) bool {
	to, t, age := l.to, e.deps.Table(), c.Unanswered()
	route, _ := to.Route(t)
	gone := age >= leastTimeout && c.GaveUp(leastTimeout)
	ok := e.deps.Room.AdmitConnection(admission.Connection{Call: admission.Call{Port: to.Port, Priority: route.Priority}, Age: age, Gone: gone}, l.Bound)
	if !ok {
		e.deps.Recorder.Shed(admission.NoCPU)
		e.deps.Recorder.ShedForCPU(to.Port, "")
		e.deps.Recorder.Requests().Service(to.Port).Observe(t, telemetry.Request{Protocol: telemetry.ProtocolTCP, Result: telemetry.Failure, Duration: age, FailedBy: table.SourceGateway, Client: c.Remote().Addr()})
	}
	return ok
}
