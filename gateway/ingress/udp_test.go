package ingress

import (
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func TestACallWithoutATunnelReachesOnlyTCPPorts(t *testing.T) {
	name := federation.ServiceName{Namespace: "infra", Name: "dns"}
	tcp, udp := federation.ServicePort{Service: name, Port: 53}, federation.ServicePort{Service: name, Port: 53, Protocol: federation.UDP}
	both := &table.Table{Served: map[federation.ServicePort]table.Served{tcp: {}, udp: {}}}
	onlyUDP := &table.Table{Served: map[federation.ServicePort]table.Served{udp: {}}}
	for _, server := range []string{"dns.infra" + serviceSuffix, "53.dns.infra" + serviceSuffix} {
		if got, ok := servedBy(both, server); !ok || got != tcp {
			t.Errorf("%s gives %v, %t, want %v", server, got, ok, tcp)
		}
		if got, ok := servedBy(onlyUDP, server); ok {
			t.Errorf("%s gives %v of a service without a TCP port", server, got)
		}
	}
}
