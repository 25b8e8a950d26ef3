package federation

import (
	"net"
	"strings"
)

// OutboundOnly reports whether the gateway accepts no connections from other clusters, and is
// called over the tunnels that it dials. It says so by a host name under .invalid (RFC 6761).
func (g GatewayAddress) OutboundOnly() bool {
	host, _, _ := strings.Cut(g.Address, ":")
	return strings.HasSuffix(strings.TrimSuffix(host, "."), ".invalid")
}

// Addresses are the gateway's "host:port", one for each IP family that it advertises.
func (g GatewayAddress) Addresses() []string {
	if _, port, err := net.SplitHostPort(g.Address); err == nil && g.SecondIP != "" {
		return []string{g.Address, net.JoinHostPort(g.SecondIP, port)}
	}
	return []string{g.Address}
}
