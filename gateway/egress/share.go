package egress

import (
	"net"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/admission"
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
