package socket

import (
	"net"
	"net/netip"

	"github.com/pires/go-proxyproto"
)

// ProxyHeader is the header of the PROXY protocol, version 2, that tells an endpoint at to of a client at from. Without a
// valid from it says LOCAL: the endpoint then takes the connection's own addresses.
func ProxyHeader(from netip.AddrPort, to net.Addr) []byte {
	header, _ := proxyproto.HeaderProxyFromAddrs(2, net.TCPAddrFromAddrPort(from), to).Format() // it has checked the addresses
	return header
}
