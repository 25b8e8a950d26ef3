package routefeed

import (
	pb "github.com/causeway-mesh/causeway/federation/routefeed/feedpb"
)

// splitUDP separates the entries for UDP ports from those for TCP ports, in place. They travel in
// fields of their own, which a gateway or operator that does not know UDP skips.
func splitUDP[T interface{ GetPort() *pb.ServicePort }](all []T) (tcp, udp []T) {
	return splitBy(all, func(entry T) bool { return entry.GetPort().GetUdp() })
}

// splitUDPPorts is splitUDP for a list of ports.
func splitUDPPorts(all []*pb.ServicePort) (tcp, udp []*pb.ServicePort) {
	return splitBy(all, (*pb.ServicePort).GetUdp)
}

func splitBy[T any](all []T, isUDP func(T) bool) (tcp, udp []T) {
	tcp = all[:0]
	for _, entry := range all {
		if isUDP(entry) {
			udp = append(udp, entry)
		} else {
			tcp = append(tcp, entry)
		}
	}
	return tcp, udp
}
