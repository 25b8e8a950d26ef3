package builtinstore

import (
	"net"
	"net/netip"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/util/validation"

	"github.com/causeway-mesh/causeway/federation"
)

// dialable reports whether an address from another member can be an endpoint. One that the store's
// clients refuse would take the other endpoints with it.
func dialable(address string) bool {
	host, port, err := net.SplitHostPort(address)
	if n, bad := strconv.ParseUint(port, 10, 16); err != nil || bad != nil || n == 0 || (federation.GatewayAddress{Address: address}).OutboundOnly() {
		return false
	}
	if ip, err := netip.ParseAddr(host); err == nil {
		return ip.Zone() == "" && address == net.JoinHostPort(host, port)
	}
	return address == host+":"+port && len(validation.IsDNS1123Subdomain(strings.TrimSuffix(strings.ToLower(host), "."))) == 0
}
