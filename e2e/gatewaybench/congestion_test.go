//go:build bench

package gatewaybench

import (
	"context"
	"errors"
	"net"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"

	"github.com/causeway-mesh/causeway/e2e/wan"
)

// congestion is a TCP congestion control, by the kernel's name.
type congestion string

// eachCongestion runs a subtest with cubic and one with BBR; one that the kernel lacks is skipped.
func eachCongestion(t *testing.T, work func(*testing.T, congestion)) {
	t.Helper()
	available, err := os.ReadFile("/proc/sys/net/ipv4/tcp_available_congestion_control")
	if err != nil {
		t.Fatal(err)
	}
	for _, cc := range []congestion{"cubic", "bbr"} {
		t.Run(string(cc), func(t *testing.T) {
			if !slices.Contains(strings.Fields(string(available)), string(cc)) {
				t.Skipf("the kernel lacks %s: modprobe tcp_%s", cc, cc)
			}
			work(t, cc)
		})
	}
}

// control makes all connections across the link use cc, and checks that on one. It is set on the routes of
// the world's own namespaces, as `ip route ... congctl` does, and changes nothing on the host.
func (w *world) control(cc congestion) {
	w.t.Helper()
	for _, at := range []place{w.west, w.east} {
		if err := at.do(cc.route); err != nil {
			w.t.Fatalf("setting %s on the link's routes: %v", cc, err)
		}
	}
	if got, err := w.controlInUse(); err != nil || got != cc {
		w.t.Fatalf("a connection across the link uses %q, want %s: %v", got, cc, err)
	}
}

func (cc congestion) route() error {
	device, err := netlink.LinkByName(wan.Device)
	if err != nil {
		return err
	}
	routes, err := netlink.RouteList(device, netlink.FAMILY_V4)
	for _, r := range routes {
		r.Congctl = string(cc)
		err = errors.Join(err, netlink.RouteReplace(&r))
	}
	return err
}

func (w *world) controlInUse() (congestion, error) {
	ctx, cancel := context.WithTimeout(w.t.Context(), burstPatience)
	defer cancel()
	c, err := w.west.dial(ctx, w.endpoint)
	if err != nil {
		return "", err
	}
	defer func() { _ = c.Close() }()
	var name string
	err = withSocket(c.(*net.TCPConn), func(fd int) (err error) {
		name, err = unix.GetsockoptString(fd, unix.IPPROTO_TCP, unix.TCP_CONGESTION)
		return err
	})
	return congestion(name), err
}

func withSocket(c syscall.Conn, f func(fd int) error) error {
	raw, err := c.SyscallConn()
	if err != nil {
		return err
	}
	var inner error
	err = raw.Control(func(fd uintptr) { inner = f(int(fd)) })
	return errors.Join(err, inner)
}
