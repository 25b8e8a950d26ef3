package gossip

import (
	"context"
	"crypto/tls"
	"net"
	"net/netip"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
	"github.com/causeway-mesh/causeway/internal/hostdial"
)

// One address of the name accepts connections and leads nowhere, as a load balancer's zone without a target does.
func TestEveryAddressOfAHostnameIsTriedWithItsHandshake(t *testing.T) {
	ca := identitytest.NewCA(t, testDomain)
	east, west := newSeat(t, ca, "us-east"), newSeat(t, ca, "us-west")
	federate(t, east, west)
	_, port, _ := net.SplitHostPort(east.address)
	silent, err := net.Listen("tcp", "127.0.0.3:"+port)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = silent.Close() }()
	source := ca.Source(testID("us-west", identity.RoleOperator))
	for range 8 { // the order is random
		hosts := hostdial.Dialer{Lookup: func(context.Context, string) ([]netip.Addr, error) {
			return []netip.Addr{netip.MustParseAddr("127.0.0.3"), netip.MustParseAddr("127.0.0.1")}, nil
		}}
		d := dialer{race: hosts.Race, dial: hosts.Dial, clientTLS: func(c federation.ClusterName) *tls.Config {
			return source.ClientConfig(identity.Exactly(testID(c, identity.RoleOperator)), "", federation.ALPNGossip)
		}}
		conn, err := d.connect(t.Context(), "us-east", "gw.us-east.test:"+port)
		if err != nil {
			t.Fatal(err)
		}
		_ = conn.Close()
	}
}
