//go:build bench

package gatewaybench

import (
	"context"
	"net"
	"os/exec"
	"runtime"
	"sync"
	"syscall"

	"github.com/causeway-mesh/causeway/e2e/wan/netns"
)

// place is where a process runs: a network namespace, or our own if that is nil, and the
// address that others know it by there.
type place struct {
	ns *netns.NS
	ip string
	// core is the only processor that processes may use there; "" is any.
	core string
}

func (p place) do(f func() error) error {
	if p.ns == nil {
		return f()
	}
	return p.ns.Do(f)
}

// start starts a process that ends with this one, however that ends.
func (p place) start(cmd *exec.Cmd) error {
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM}
	if p.ns != nil {
		return p.ns.Start(cmd)
	}
	done := make(chan error, 1)
	starts <- func() { done <- cmd.Start() }
	return <-done
}

// starts carries what must run on a thread that lives as long as the process, for that is
// whose death Pdeathsig means. Sent by start, received by starter, never closed; unbuffered.
var starts = make(chan func())

func starter() {
	runtime.LockOSThread()
	for f := range starts {
		f()
	}
}

func (p place) listen() (l net.Listener, err error) {
	err = p.do(func() error { l, err = net.Listen("tcp", net.JoinHostPort(p.ip, "0")); return err })
	return l, err
}

func (p place) dial(ctx context.Context, address string) (c net.Conn, err error) {
	if p.ns == nil {
		var d net.Dialer
		return d.DialContext(ctx, "tcp", address)
	}
	err = p.ns.Do(func() error {
		var d net.Dialer
		c, err = d.DialContext(ctx, "tcp", address)
		return err
	})
	return c, err
}

// promised are the addresses that free has named. The kernel may pick one again before its process has bound it.
var promised sync.Map

// free names a port that nobody has now.
func (p place) free() (string, error) {
	l, err := p.listen()
	if err != nil {
		return "", err
	}
	defer func() { _ = l.Close() }()
	if _, taken := promised.LoadOrStore(l.Addr().String(), true); taken {
		return p.free()
	}
	return l.Addr().String(), nil
}
