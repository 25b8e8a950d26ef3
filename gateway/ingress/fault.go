package ingress

import (
	"io"
	"net"
	"sync"
	"syscall"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/table"
	"github.com/causeway-mesh/causeway/gateway/fault"
	"github.com/causeway-mesh/causeway/gateway/internal/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/socket"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

const (
	// resetAfter keeps an injected reset apart from the acceptance. Together they would pass for a refusal.
	resetAfter = 20 * time.Millisecond
	// delayedBytes bounds what a drill holds back of one pod connection.
	delayedBytes = 256 << 10
)

// podFault is what a drill does to a call; nil is nothing.
func (g *Ingress) podFault(c *call) *fault.AtPod {
	if g.deps.PodFault == nil {
		return nil
	}
	return g.deps.PodFault(c.Cluster, c.Port.Service)
}

// drilledExchange returns x with the fault that a drill has for the request, if any.
func (g *Ingress) drilledExchange(x httpproxy.Exchange, c *call, request *httpproxy.Head) httpproxy.Exchange {
	switch f := g.podFault(c); {
	case f == nil:
		return x
	case f.Kind == federation.FaultError:
		return httpproxy.Failing(x, request, "the drill "+f.Drill+" has injected this error; no pod has seen the request")
	case f.Kind == federation.FaultHang:
		return httpproxy.Hanging(x, f.Over)
	default:
		return httpproxy.Delayed(x, f.Wait())
	}
}

// drilledConn returns local, which reads and writes pod, with the fault that a drill has for the connection, if any.
func (g *Ingress) drilledConn(local tunnel.Local, pod *socket.Conn, c *call) tunnel.Local {
	f := g.podFault(c)
	if f == nil {
		return local
	}
	if f.Kind == federation.FaultDelay {
		pod.Delay(f.Wait, delayedBytes)
		if local == tunnel.Local(pod) {
			return struct{ *socket.Conn }{pod} // a stream would read a bare socket past the delay
		}
		return local
	}
	_ = pod.Close()
	return failingPod(f)
}

// admitProbe is the rest of admitStream for a drill's probe that no pod may see. It is taken if a client would be sent
// to a pod, and then meets the drill's fault as that client would.
func (g *Ingress) admitProbe(in *tunnel.Incoming, c *call, served table.Served) (rest func(), reason tunnel.Reason) {
	if len(served.Endpoints) == 0 {
		return nil, tunnel.NoEndpoint
	}
	if err := in.Accept(0); err != nil {
		return nil, allowed
	}
	pod := &silentPod{end: time.After(0), closed: make(chan struct{})}
	if f := g.podFault(c); f != nil && f.Kind == federation.FaultDelay {
		pod.end = time.After(f.Wait())
	} else if f != nil {
		pod = failingPod(f)
	}
	return func() { _, _ = in.Relay(pod) }, allowed
}

// failingPod is the pod of a fault Error or Hang.
func failingPod(f *fault.AtPod) *silentPod {
	silent := &silentPod{over: f.Over, closed: make(chan struct{})}
	if f.Kind == federation.FaultError {
		silent.reset = time.After(resetAfter)
	}
	return silent
}

// silentPod stands in for a pod that discards what it gets, sends nothing, and finally closes or resets the connection.
type silentPod struct {
	end    <-chan time.Time // when it closes; nil is never
	reset  <-chan time.Time // nil is not before over
	over   <-chan struct{}
	once   sync.Once
	closed chan struct{} // closed by Close
}

func (p *silentPod) Read([]byte) (int, error) {
	select {
	case <-p.closed:
		return 0, net.ErrClosed
	case <-p.end:
		return 0, io.EOF
	case <-p.reset:
	case <-p.over:
	}
	return 0, syscall.ECONNRESET
}

func (*silentPod) Write(b []byte) (int, error) { return len(b), nil }
func (*silentPod) CloseWrite() error           { return nil }

func (p *silentPod) Close() error {
	p.once.Do(func() { close(p.closed) })
	return nil
}
