package healthlog

import (
	"strings"

	"github.com/causeway-mesh/causeway/federation"
)

// udpSuffix marks the service name of a UDP port in a batch. A batch has no field for a protocol,
// and no Service can have a slash in its name.
const udpSuffix = "/UDP"

// portToWire is a port as a batch names and orders it: without a protocol.
func portToWire(p federation.ServicePort) federation.ServicePort {
	if p.Protocol == federation.UDP {
		p.Service.Name, p.Protocol = p.Service.Name+udpSuffix, ""
	}
	return p
}

// portFromWire is the inverse of portToWire.
func portFromWire(p federation.ServicePort) federation.ServicePort {
	if name, udp := strings.CutSuffix(p.Service.Name, udpSuffix); udp {
		p.Service.Name, p.Protocol = name, federation.UDP
	}
	return p
}
