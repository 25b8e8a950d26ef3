package udp

import (
	"context"
	"encoding/binary"
	"errors"
	"net"
	"net/netip"
	"strconv"
	"syscall"

	"golang.org/x/sys/unix"

	"github.com/causeway-mesh/causeway/gateway/telemetry"
)

// portBuffer is asked for as a port's receive buffer. The kernel grants at most net.core.rmem_max.
const portBuffer = 4 << 20

// Port is an open egress port.
type Port struct {
	conn *net.UDPConn
	raw  syscall.RawConn
}

// Client is the two addresses that tell one flow of a port from another.
type Client struct {
	// From is the client's own address.
	From netip.AddrPort
	// to is the address to which it sends, if the port listens on all; IPv4-mapped on an IPv6 socket.
	to netip.Addr
}

// Listen opens a port. Another process of the same user may open it too, so that it stays open while
// one gateway hands over to the next.
func Listen(ctx context.Context, at netip.AddrPort) (*Port, error) {
	lc := net.ListenConfig{Control: func(network, _ string, raw syscall.RawConn) error {
		var optErr error
		err := raw.Control(func(fd uintptr) { optErr = setOptions(int(fd), network, at.Addr().IsUnspecified()) }) //nolint:gosec // a descriptor
		return errors.Join(err, optErr)
	}}
	packets, err := lc.ListenPacket(ctx, "udp", at.String())
	if err != nil {
		return nil, err
	}
	conn := packets.(*net.UDPConn)
	raw, err := conn.SyscallConn()
	if err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return &Port{conn: conn, raw: raw}, nil
}

func setOptions(fd int, network string, wildcard bool) error {
	_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RXQ_OVFL, 1) // a sandbox may lack it, and only a metric needs it
	err := errors.Join(unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEPORT, 1), unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF, portBuffer))
	switch {
	case err != nil || !wildcard:
		return err
	case network == "udp4":
		return unix.SetsockoptInt(fd, unix.IPPROTO_IP, unix.IP_PKTINFO, 1)
	default:
		return unix.SetsockoptInt(fd, unix.IPPROTO_IPV6, unix.IPV6_RECVPKTINFO, 1)
	}
}

// Serve calls handle with each datagram, which is valid during the call, until the port is closed.
func (p *Port) Serve(metrics *telemetry.UDP, handle func(Client, []byte)) {
	control := make([]byte, unix.CmsgSpace(unix.SizeofInet6Pktinfo)+unix.CmsgSpace(4))
	var counted uint32
	each := func(m message) {
		to, overflows := parseControl(m.control)
		if overflows != 0 {
			metrics.Dropped(telemetry.DropSocketBuffer, int(overflows-counted))
			counted = overflows
		}
		handle(Client{From: addrPort(m.from), to: to}, m.data)
	}
	for {
		// Any other error is the kernel's report on an earlier datagram, and is given once.
		if errors.Is(readMessage(p.raw, control, each), net.ErrClosed) {
			return
		}
	}
}

// parseControl finds a datagram's destination, and how many datagrams the socket has dropped so far.
func parseControl(control []byte) (to netip.Addr, overflows uint32) {
	for len(control) >= unix.SizeofCmsghdr {
		h, data, rest, err := unix.ParseOneSocketControlMessage(control)
		if err != nil {
			break
		}
		switch {
		case h.Level == unix.SOL_SOCKET && h.Type == unix.SO_RXQ_OVFL && len(data) >= 4:
			overflows = binary.NativeEndian.Uint32(data)
		case h.Level == unix.IPPROTO_IP && h.Type == unix.IP_PKTINFO && len(data) >= unix.SizeofInet4Pktinfo:
			to = netip.AddrFrom4([4]byte(data[4:])) // ipi_spec_dst
		case h.Level == unix.IPPROTO_IPV6 && h.Type == unix.IPV6_PKTINFO && len(data) >= unix.SizeofInet6Pktinfo:
			to = netip.AddrFrom16([16]byte(data))
		}
		control = rest
	}
	return to, overflows
}

func addrPort(from syscall.Sockaddr) netip.AddrPort {
	switch a := from.(type) {
	case *syscall.SockaddrInet4:
		return netip.AddrPortFrom(netip.AddrFrom4(a.Addr), uint16(a.Port)) //nolint:gosec // a port
	case *syscall.SockaddrInet6:
		ip := netip.AddrFrom16(a.Addr).Unmap()
		if a.ZoneId != 0 {
			ip = ip.WithZone(strconv.Itoa(int(a.ZoneId)))
		}
		return netip.AddrPortFrom(ip, uint16(a.Port)) //nolint:gosec // a port
	}
	return netip.AddrPort{}
}

// Sender returns the function that sends to a client, from the address to which it has sent.
func (p *Port) Sender(c Client) func([]byte) error {
	var source []byte
	switch {
	case c.to.Is4():
		source = unix.PktInfo4(&unix.Inet4Pktinfo{Spec_dst: c.to.As4()})
	case c.to.Is6():
		source = unix.PktInfo6(&unix.Inet6Pktinfo{Addr: c.to.As16()})
	}
	return func(datagram []byte) error {
		_, _, err := p.conn.WriteMsgUDPAddrPort(datagram, source, c.From)
		return err
	}
}

// StopReceiving leaves new datagrams to another process on the port, or to ICMP's port unreachable.
// Answers can still be sent. It connects the socket to itself, which no client's datagram matches.
func (p *Port) StopReceiving() error {
	var connectErr error
	err := p.raw.Control(func(fd uintptr) {
		var self unix.Sockaddr
		if self, connectErr = unix.Getsockname(int(fd)); connectErr == nil { //nolint:gosec // a descriptor
			connectErr = unix.Connect(int(fd), self) //nolint:gosec // a descriptor
		}
	})
	return errors.Join(err, connectErr)
}

// Close makes Serve return.
func (p *Port) Close() { _ = p.conn.Close() }
