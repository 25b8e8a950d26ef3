package gateway_test

import (
	"slices"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
	"github.com/causeway-mesh/causeway/gateway"
)

func TestWithoutAnOperatorTheServicesAddressReplacesAPodThatHasGone(t *testing.T) {
	t.Parallel()
	n := startWith(t, identitytest.NewCA(t, domain), "eu-west", func(c *gateway.Config) { c.FeederSilence = 5 * time.Second })
	old, service := listen(t), endpoint(t, named("service"))
	n.publish(t, func(x *table.Table) {
		x.Served[port] = table.Served{Port: port, Endpoints: []string{endpointOn(t, old, named("old"))}, ServiceAddress: service}
	})
	egress := n.route(t, "eu-west")
	unattended := func() bool { return slices.Contains(n.gw.Table().Served[port].Drained, service) }
	if unattended() {
		t.Error("the Service's address is in use beside an operator")
	}
	n.feed.Silence()
	await(t, "the loss of the operator", unattended)
	for range 20 {
		wantAnswer(t, egress, "old")
	}
	_ = old.Close()
	for range 20 {
		wantAnswer(t, egress, "service")
	}
}
