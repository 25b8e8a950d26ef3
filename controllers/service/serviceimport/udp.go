package serviceimport

import (
	"errors"
	"strings"

	"github.com/causeway-mesh/causeway/federation"
)

// udpOwner has the egress ports of a service's UDP ports.
func udpOwner(service federation.ServiceName) owner {
	return owner{service: service, protocol: federation.UDP}
}

// allotted are an import's egress ports, by the number of the service port.
type allotted struct{ tcp, udp map[uint16]uint16 }

// udpEntry stands between the two numbers of a UDP port's entry in the annotation.
const udpEntry = "/UDP="

// annotation is "53=20001,53/UDP=20002": the TCP ports, then the UDP ports.
func (a allotted) annotation() string {
	return strings.Trim(format(a.tcp)+","+strings.ReplaceAll(format(a.udp), "=", udpEntry), ",")
}

// parseAllotted reads the annotation back. What can be read is returned beside the error.
func parseAllotted(text string) (allotted, error) {
	var tcp, udp []string
	for entry := range strings.SplitSeq(text, ",") {
		if number, port, isUDP := strings.Cut(entry, udpEntry); isUDP {
			udp = append(udp, number+"="+port)
		} else {
			tcp = append(tcp, entry)
		}
	}
	tcpPorts, tcpErr := parse(strings.Join(tcp, ","))
	udpPorts, udpErr := parse(strings.Join(udp, ","))
	return allotted{tcp: tcpPorts, udp: udpPorts}, errors.Join(tcpErr, udpErr)
}
