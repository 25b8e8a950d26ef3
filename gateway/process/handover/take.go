package handover

import (
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"time"
)

// Heritage is what a process has got from the one whose place it takes. A nil one is
// empty: there was no predecessor. Its methods may be called from any goroutine.
type Heritage struct {
	conn *net.UnixConn

	mu   sync.Mutex
	left map[netip.AddrPort]*net.TCPListener // not claimed yet
}

// Take asks the process that offers its sockets at path. Where nobody does it returns
// nil.
func Take(path string) (*Heritage, error) {
	c, err := net.DialUnix("unixpacket", nil, &net.UnixAddr{Name: path, Net: "unixpacket"})
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ECONNREFUSED) {
		return nil, nil
	}
	if err != nil {
		return nil, fmt.Errorf("asking for the predecessor's sockets: %w", err)
	}
	h := &Heritage{conn: c, left: map[netip.AddrPort]*net.TCPListener{}}
	_ = c.SetDeadline(time.Now().Add(patience))
	for more := true; more; {
		if more, err = h.receive(); err != nil {
			h.Refuse()
			return nil, fmt.Errorf("taking the predecessor's sockets: %w", err)
		}
	}
	return h, nil
}

// receive reads one message; false says that it was the last.
func (h *Heritage) receive() (more bool, err error) {
	kind, rights := make([]byte, 1), make([]byte, syscall.CmsgSpace(4*batch))
	n, k, flags, _, err := h.conn.ReadMsgUnix(kind, rights)
	if err != nil {
		return false, err
	}
	if n == 1 && kind[0] == end {
		return false, nil
	}
	if n != 1 || kind[0] != sockets || flags&syscall.MSG_CTRUNC != 0 {
		return false, fmt.Errorf("unexpected message %q", kind[:n])
	}
	messages, err := syscall.ParseSocketControlMessage(rights[:k])
	if err != nil {
		return false, err
	}
	for _, m := range messages {
		fds, err := syscall.ParseUnixRights(&m)
		if err != nil {
			return false, err
		}
		for _, fd := range fds {
			if err := h.keep(fd); err != nil {
				return false, err
			}
		}
	}
	return true, nil
}

func (h *Heritage) keep(fd int) error {
	f := os.NewFile(uintptr(fd), "inherited") //nolint:gosec // a descriptor
	defer func() { _ = f.Close() }()          // FileListener has a copy
	l, err := net.FileListener(f)
	if err != nil {
		return err
	}
	tcp, ok := l.(*net.TCPListener)
	if !ok {
		return fmt.Errorf("%s is no TCP socket", l.Addr())
	}
	h.left[key(tcp.Addr().(*net.TCPAddr).AddrPort())] = tcp
	return nil
}

// key makes the ways to write one address equal: all unspecified ones are.
func key(a netip.AddrPort) netip.AddrPort {
	ip := a.Addr().Unmap()
	if !ip.IsValid() || ip.IsUnspecified() {
		ip = netip.IPv4Unspecified()
	}
	return netip.AddrPortFrom(ip.WithZone(""), a.Port())
}

// Claim gives the inherited socket of an address; nil if there is none.
func (h *Heritage) Claim(at netip.AddrPort) *net.TCPListener {
	if h == nil {
		return nil
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	l := h.left[key(at)]
	delete(h.left, key(at))
	return l
}

// Listen gives the inherited socket of an address, or opens one.
func (h *Heritage) Listen(at netip.AddrPort) (*net.TCPListener, error) {
	if l := h.Claim(at); l != nil {
		return l, nil
	}
	return net.ListenTCP("tcp", net.TCPAddrFromAddrPort(at))
}

// Done tells the predecessor to leave, and closes what nobody has claimed.
func (h *Heritage) Done() error {
	if h == nil {
		return nil
	}
	_, err := h.conn.Write([]byte{done})
	h.Refuse()
	return err
}

// Refuse closes what nobody has claimed; without Done the predecessor goes on.
func (h *Heritage) Refuse() {
	if h == nil {
		return
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	for _, l := range h.left {
		_ = l.Close()
	}
	clear(h.left)
	_ = h.conn.Close()
}
