package engine

import (
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

func TestGatewaysAreRegisteredWithTheirZonesAndBothFamilies(t *testing.T) {
	g := &gatewayRegistry{all: reconcile.Gateways{}}
	g.heard(table.GatewayReport{Instance: "gw-0", Advertise: "10.0.0.1:15443", LocalIPs: []string{"10.0.0.1", "fd00::1"}}, 0)
	g.heard(table.GatewayReport{Instance: "gw-1", Advertise: "10.0.0.2:15443", LocalIPs: []string{"10.0.0.2", "fd00::2"}}, 0)
	for name, c := range map[string]struct {
		settings Settings
		want     []federation.GatewayAddress
	}{
		"a pod and a Service": {
			Settings{Exposed: map[string]string{"gw-1": "192.0.2.2:443"}, Replicas: map[string]reconcile.Replica{"gw-1": {Zone: "b", SecondIP: "2001:db8::2"}}},
			[]federation.GatewayAddress{{Instance: "gw-0", Address: "10.0.0.1:15443", SecondIP: "fd00::1"}, {Instance: "gw-1", Address: "192.0.2.2:443", SecondIP: "2001:db8::2", Zone: "b"}},
		},
		"by hand": {
			Settings{GatewayAddresses: []federation.GatewayAddress{{Instance: "gw-0", Address: "lb:443"}}, Replicas: map[string]reconcile.Replica{"gw-0": {Zone: "a"}}},
			[]federation.GatewayAddress{{Instance: "gw-0", Address: "lb:443", Zone: "a"}},
		},
		"outbound, and scaled up": {
			Settings{GatewayAddresses: []federation.GatewayAddress{{Instance: "gw-0", Address: "gw-0" + outboundSuffix}}},
			[]federation.GatewayAddress{{Instance: "gw-0", Address: "gw-0" + outboundSuffix}, {Instance: "gw-1", Address: "gw-1" + outboundSuffix}},
		},
	} {
		if diff := cmp.Diff(c.want, g.advertised(&role{settings: &c.settings, spec: c.settings.spec()}, nil, time.Minute, 0)); diff != "" {
			t.Errorf("%s: %s", name, diff)
		}
	}
}
