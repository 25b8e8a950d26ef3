package gossip

import (
	"testing"

	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
)

func TestANewAddressReachesAClusterThatOnlyDialsOut(t *testing.T) {
	const old = "gone.outbound-only.invalid.:15443" // never dialled
	ca := identitytest.NewCA(t, testDomain)
	moved := newSeat(t, ca, "us-east", func(c *Config) { c.Advertise = old })
	hub := newSeat(t, ca, "us-west")
	spoke := newSeat(t, ca, "eu-west", func(c *Config) { c.OutboundOnly = true })
	address := moved.address
	moved.address, spoke.address = old, "gateway-0.outbound-only.invalid.:15443"
	federate(t, moved, hub, spoke)
	await(t, "the old address at the hub", func() bool { return hub.Advertised()["us-east"] == old })

	moved.SetAdvertise(address)
	for _, s := range []*seat{hub, spoke} {
		await(t, "a link from "+string(s.cluster)+" to the new address", func() bool {
			return s.Advertised()["us-east"] == address && s.Members()["us-east"].Status == Alive
		})
	}
}
