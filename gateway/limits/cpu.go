package limits

import (
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/admission"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// CPU has the streams of peers wait for their start. It implements tunnel.CPU.
type CPU struct {
	*admission.Room
	Table    func() *table.Table
	Recorder *telemetry.Recorder
}

// TryStart lets a stream pass that is not for a port of ours: it is refused, or carries a relayed tunnel. So it does with
// all while memory is short, since they would take more of it by waiting.
func (c CPU) TryStart(in *tunnel.Incoming) bool {
	_, served := c.Table().Served[in.Request.Port]
	return !served || c.Full() || c.Room.TryStart(c.call(in))
}

// Enqueue counts the stream if it is refused.
func (c CPU) Enqueue(in *tunnel.Incoming, decide func(start bool)) {
	c.Room.Enqueue(c.call(in), func(_ time.Duration, start bool) {
		select {
		case <-in.Done(): // its opener has gone elsewhere
			start = false
		default:
			if !start {
				c.Recorder.ShedForCPU(in.Request.Port, "")
			}
		}
		decide(start)
	})
}

// call takes the priority from this cluster's own route to the port: a policy gives all clusters the same.
func (c CPU) call(in *tunnel.Incoming) admission.Call {
	o := &in.Request
	return admission.Call{Port: o.Port, Priority: c.Table().Routes[o.Port].Priority, Inbound: true, Timeout: o.HTTP.Timeout}
}
