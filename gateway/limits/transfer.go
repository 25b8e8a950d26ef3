package limits

import (
	"github.com/causeway-mesh/causeway/gateway/admission"
	"github.com/causeway-mesh/causeway/gateway/process/bulk"
	"github.com/causeway-mesh/causeway/gateway/tunnel/transit"
)

// TryMove implements bulk.Pacer.
func (c CPU) TryMove(f bulk.Flow, pieces int) bool {
	if relayed(f) {
		return true
	}
	turn, ok := c.Room.TryMove(c.transfer(f), pieces)
	if ok && turn.Paced {
		c.Recorder.Paced(f.Port, pieces, 0)
	}
	return ok
}

// Move implements bulk.Pacer.
func (c CPU) Move(f bulk.Flow, pieces int) {
	if relayed(f) {
		return
	}
	if turn := c.Room.Move(c.transfer(f), pieces); turn.Paced {
		c.Recorder.Paced(f.Port, pieces, turn.Waited)
	}
}

// relayed says that a stream carries a whole tunnel, whose heartbeats and small calls would wait with it.
func relayed(f bulk.Flow) bool {
	_, ok := transit.Target(f.Port)
	return ok
}

func (c CPU) transfer(f bulk.Flow) admission.Call {
	return admission.Call{Port: f.Port, Priority: c.Table().Routes[f.Port].Priority, Inbound: f.Inbound}
}
