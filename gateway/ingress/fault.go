package ingress

import (
	"io"
	"net"
	"sync"
	"syscall"
	"time"
)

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
