package gateway_test

import (
	"crypto/tls"
	"log/slog"
	"net"
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
	"github.com/causeway-mesh/causeway/gateway/rules/lasttable"
)

func tlsClient(c net.Conn, who *identity.Source) *tls.Conn {
	return tls.Client(c, who.ClientConfig(func(identity.ID) error { return nil }, federation.GatewayServerName(fed, "us-east"), federation.ALPNTunnel))
}

// A gateway that is started again while no operator lives serves all the same, and takes
// the first table that one sends, however low its epoch.
func TestRestartedGatewayServesWithNoOperator(t *testing.T) {
	ca := identitytest.NewCA(t, domain)
	keeper := lasttable.New(t.TempDir(), lasttable.Owner{Federation: fed, Cluster: "eu-west", TrustDomain: domain}, slog.New(slog.DiscardHandler))
	first := startKeeping(t, ca, "eu-west", keeper)
	east := start(t, ca, "us-east")
	link(t, first, east, east.address)
	egress := first.route(t, "us-east")
	first.up(t, 1)
	east.serve(t, endpoint(t, named("east")))
	if got, err := ask(egress); err != nil || got != "east hello" {
		t.Fatalf("%q, %v", got, err)
	}
	first.stop()
	err := <-first.done
	first.done <- err
	if err != nil {
		t.Fatal(err)
	}

	second := startKeeping(t, ca, "eu-west", keeper) // its feed has published nothing
	await(t, "an answer", func() bool { got, err := ask(egress); return err == nil && got == "east hello" })
	if ready, why := second.gw.Ready(); !ready || !strings.Contains(why, "no operator has sent one yet") {
		t.Errorf("ready is %t: %s", ready, why)
	}
	if v := second.gw.Table().Version; v != first.gw.Table().Version {
		t.Errorf("it serves with table %+v", v)
	}
	second.publish(t, func(*table.Table) {}) // sequence 1, which is older than what was kept
	if ready, why := second.gw.Ready(); !ready || why != "ok" {
		t.Errorf("ready is %t: %s", ready, why)
	}
	await(t, "the end of a route that the operator does not know", func() bool { _, err := ask(egress); return err != nil })
}
