package dnswatch

import (
	"context"
	"net"
	"net/netip"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/miekg/dns"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/setup/clusterdns"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// withTCP returns a server that serves the zone over TCP, whatever it does over UDP.
func withTCP(t *testing.T, overUDP behaviour) *server {
	t.Helper()
	for {
		s := newServer(t, overUDP)
		listener, err := new(net.ListenConfig).Listen(t.Context(), "tcp", s.address.String())
		if err != nil {
			continue // another test has that port
		}
		t.Cleanup(func() { _ = listener.Close() })
		go func() {
			_ = dns.ActivateAndServe(listener, nil, dns.HandlerFunc(func(w dns.ResponseWriter, query *dns.Msg) { _ = w.WriteMsg(serves(query)) }))
		}()
		return s
	}
}

func (r *rig) list(label, value string, address netip.AddrPort, ready bool) {
	r.slices = append(r.slices, discoveryv1.EndpointSlice{
		ObjectMeta: metav1.ObjectMeta{Labels: map[string]string{label: value}},
		Ports:      []discoveryv1.EndpointPort{{Port: new(int32(address.Port()))}},
		Endpoints:  []discoveryv1.Endpoint{{Addresses: []string{address.Addr().String()}, Conditions: discoveryv1.EndpointConditions{Ready: &ready}}},
	})
}

func (r *rig) listServer(s *server, ready bool) {
	r.list(discoveryv1.LabelServiceName, clusterdns.ServiceName, s.address, ready)
}

func TestAQueryNamesTheProtocolThatAFirewallDrops(t *testing.T) {
	t.Parallel()
	r := newRig(t, ownZonesOnly, silent)
	r.timeout = attemptTimeout / 4
	noTCP, noUDP := newServer(t, serves), withTCP(t, silent)
	r.service.Spec.Ports[0].Port = int32(noUDP.address.Port())
	r.listServer(withTCP(t, serves), true)
	r.listServer(noTCP, true)
	r.listServer(noUDP, true)
	r.listServer(newServer(t, silent), false)
	got, err := r.Query(t.Context())
	if err != nil || got.Reason != api.ReasonNotForwarded || !strings.Contains(got.Remedy, "UDP to port 1053") {
		t.Errorf("got %+v, %v", got, err)
	}
	if diff := cmp.Diff(&explain.NodeNetwork{DNSServers: 3, NoTCP: []string{noTCP.address.String()}, NoUDP: []string{noUDP.address.String()}}, got.Nodes); diff != "" {
		t.Error(diff)
	}
}

func TestAQueryNamesTheGatewaysWhosePortsForImportsAreDropped(t *testing.T) {
	t.Parallel()
	const dropped = "127.0.0.2:29998"
	r := newRig(t, serves, serves)
	r.timeout = attemptTimeout / 4
	r.list(discoveryv1.LabelManagedBy, api.ManagedBy, netip.MustParseAddrPort("127.0.0.1:29999"), true)
	for address, ready := range map[string]bool{"127.0.0.1:15443": true, "127.0.0.2:15443": true, "127.0.0.3:15443": false} {
		r.list(discoveryv1.LabelServiceName, gatewayService, netip.MustParseAddrPort(address), ready)
	}
	dial := r.dial
	r.dial = func(ctx context.Context, network, address string) (net.Conn, error) {
		if address == dropped {
			<-ctx.Done()
		}
		return dial(ctx, network, address)
	}
	got, err := r.Query(t.Context())
	if diff := cmp.Diff(&explain.NodeNetwork{Gateways: 2, SilentGateways: []string{dropped}}, got.Nodes); diff != "" || err != nil {
		t.Error(diff, err)
	}
}
