package federation_test

import (
	"net/netip"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
)

func TestPortsOfOneNumberDifferByProtocolAndTCPKeepsItsString(t *testing.T) {
	dns := federation.ServiceName{Namespace: "kube", Name: "dns"}
	tcp := federation.ServicePort{Service: dns, Port: 53}
	for protocol, want := range map[federation.Protocol]string{federation.TCP: "kube/dns:53", federation.UDP: "kube/dns:53/UDP", federation.SCTP: "kube/dns:53/SCTP"} {
		port := federation.ExportedPort{Port: 53, Protocol: protocol}.Of(dns)
		read, err := federation.ParseServicePort(want)
		if port.String() != want || err != nil || read != port || (port.Compare(tcp) == 0) != (protocol == federation.TCP) {
			t.Errorf("%s is %q, and read as %+v, %v", protocol, port, read, err)
		}
	}
	for _, text := range []string{"kube/dns:53/", "kube/dns:53/TCP", "kube/dns:53/udp", "kube/dns:/UDP"} {
		if port, err := federation.ParseServicePort(text); err == nil {
			t.Errorf("%q is read as %+v", text, port)
		}
	}
}

func TestPodWithoutAHostnameIsNamedByADNSLabel(t *testing.T) {
	for address, want := range map[string]string{"10.0.0.1": "10-0-0-1", "fd00::": "fd00-0000-0000-0000-0000-0000-0000-0000"} {
		if got := (federation.Pod{Addresses: []netip.Addr{netip.MustParseAddr(address)}}).Name(); got != want {
			t.Errorf("%s is named %q, want %q", address, got, want)
		}
	}
}
