package gateway_test

import (
	"net"
	"slices"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
	"github.com/causeway-mesh/causeway/gateway"
)

func TestAGatewayTakesThePodsOfItsZoneWhileOneAnswers(t *testing.T) {
	_, _, east, egress := pair(t)
	near, far, dead := endpoint(t, named("near")), endpoint(t, named("far")), listen(t)
	_ = dead.Close()
	for own, want := range map[string]string{near: "near hello", dead.Addr().String(): "far hello"} {
		east.serve(t, slices.Sorted(slices.Values([]string{own, far}))...)
		east.publish(t, func(next *table.Table) {
			next.Replicas = map[string]table.Replica{east.gw.Report().Instance: {Zone: "a"}}
			served := map[federation.ServicePort]table.Served{}
			for port, s := range next.Served {
				s.Zones = []table.ServedZone{{Zone: "a", Endpoints: []string{own}, Keep: 1000}, {Zone: "b", Endpoints: []string{far}, Keep: 1000, Spare: 250}}
				served[port] = s
			}
			next.Served = served
		})
		for range 20 {
			if got, err := ask(egress); got != want {
				t.Fatalf("got %q, %v; want %q", got, err, want)
			}
		}
	}
}

func TestAStoppingGatewayAcceptsWhileItsClientsStillCome(t *testing.T) {
	t.Parallel()
	const longest = 4 * time.Second
	n := startWith(t, identitytest.NewCA(t, domain), "eu-west", func(c *gateway.Config) { c.MaxShutdownDelay = longest })
	egress := n.route(t, "eu-west")
	n.serve(t, endpoint(t, named("here")))
	await(t, "the first answer", func() bool { _, err := ask(egress); return err == nil })
	began := time.Now()
	n.stop()
	await(t, "the port to close", func() bool {
		c, err := net.Dial("tcp", egress)
		if err == nil {
			_ = c.Close()
		}
		return err != nil
	})
	if took := time.Since(began); took < longest {
		t.Errorf("a client was refused after %s", took)
	}
}
