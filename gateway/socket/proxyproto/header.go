// Package proxyproto writes version 2 of the PROXY protocol, by which an endpoint learns
// who its client is although a gateway connects to it.
//
// It owns the bytes of one header. It leaves to the gateway's ingress and egress when one
// is sent: where the ServiceExport asks for it, first of all on each connection.
package proxyproto

import (
	"encoding/binary"
	"net"
	"net/netip"
)

// signature begins every header.
const signature = "\r\n\r\n\x00\r\nQUIT\n"

const (
	local   = 0x20 // version 2, LOCAL: the connection is the sender's own
	proxied = 0x21 // version 2, PROXY
	tcp4    = 0x11
	tcp6    = 0x21
)

// Header tells an endpoint at to of a client at from. Without a valid from it says
// LOCAL: that nothing is known, and the connection's own addresses count.
func Header(from netip.AddrPort, to net.Addr) []byte {
	b := []byte(signature)
	dst, ok := to.(*net.TCPAddr)
	if !from.IsValid() || !ok {
		return append(b, local, 0, 0, 0)
	}
	src, end := from.Addr().Unmap(), dst.AddrPort().Addr().Unmap()
	if src.Is4() && end.Is4() {
		b = append(b, proxied, tcp4, 0, 12)
		b = append(append(b, src.AsSlice()...), end.AsSlice()...)
	} else { // one family for both: IPv4 is mapped
		s, d := src.As16(), end.As16()
		b = append(b, proxied, tcp6, 0, 36)
		b = append(append(b, s[:]...), d[:]...)
	}
	b = binary.BigEndian.AppendUint16(b, from.Port())
	return binary.BigEndian.AppendUint16(b, dst.AddrPort().Port())
}
