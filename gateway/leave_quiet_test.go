package gateway_test

import (
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
	"github.com/causeway-mesh/causeway/gateway"
)

// With one call a second and three gateways, a third of the pauses at one gateway are longer than 3 s.
func TestAStoppingGatewayOutlastsAPauseBetweenClients(t *testing.T) {
	t.Parallel()
	n := startWith(t, identitytest.NewCA(t, domain), "eu-west", func(c *gateway.Config) { c.MaxShutdownDelay = 12 * time.Second })
	egress := n.route(t, "eu-west")
	n.serve(t, endpoint(t, named("here")))
	await(t, "the first answer", func() bool { _, err := ask(egress); return err == nil })
	n.stop()
	time.Sleep(3500 * time.Millisecond) // the pause is the input
	if _, err := ask(egress); err != nil {
		t.Errorf("a client whose kube-proxy is late: %v", err)
	}
}
