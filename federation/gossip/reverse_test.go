package gossip

import (
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
)

func TestAClusterThatOnlyDialsOutIsSentChangesUnasked(t *testing.T) {
	ca := identitytest.NewCA(t, testDomain)
	neverAsks := func(c *Config) { c.ExchangeInterval, c.SilenceAfter = time.Hour, time.Hour }
	hub := newSeat(t, ca, "us-east", neverAsks)
	spoke := newSeat(t, ca, "eu-west", neverAsks, func(c *Config) { c.OutboundOnly = true })
	spoke.address = "gateway-0.outbound-only.invalid.:15443"
	federate(t, hub, spoke)
	linked := func() bool { l := hub.links.to("eu-west"); return l != nil && l.speaks.Load() }
	for ready := range uint32(3) {
		await(t, "the hub's link", linked)
		hub.say(ready, 3)
		spoke.say(ready, 3)
		spoke.hears(t, "us-east", ready)
		hub.hears(t, "eu-west", ready)

		spoke.plug.mu.Lock()
		for _, c := range spoke.plug.conns { // as a NAT that forgets them
			_ = c.Close()
		}
		spoke.plug.mu.Unlock()
	}
	await(t, "both to be alive to each other", func() bool {
		return linked() && hub.Members()["eu-west"].Status == Alive && spoke.Members()["us-east"].Status == Alive
	})
}
