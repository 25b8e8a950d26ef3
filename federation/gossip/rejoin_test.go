package gossip

import (
	"slices"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
)

func TestAClusterThatOnlyDialsOutReturnsAfterALostRefutation(t *testing.T) {
	ca := identitytest.NewCA(t, testDomain)
	noBroadcasts := func(c *Config) {
		c.GossipInterval, c.ProbeInterval, c.LeaveTimeout = time.Hour, time.Hour, time.Millisecond
		c.RedialMin, c.RedialMax = 10*time.Millisecond, 50*time.Millisecond
	}
	hub := newSeat(t, ca, "us-east", noBroadcasts)
	spoke := newSeat(t, ca, "eu-west", noBroadcasts, func(c *Config) { c.OutboundOnly = true })
	spoke.address = "gateway-0.outbound-only.invalid.:15443"
	federate(t, hub, spoke)
	alive := func() bool {
		return hub.Members()["eu-west"].Status == Alive && spoke.Members()["us-east"].Status == Alive
	}
	await(t, "both to be alive to each other", alive)

	const dead = "\x05\x83\xabIncarnation\x64\xa4Node\xa7eu-west\xa4From\xa7us-east" // memberlist's message, in MessagePack
	hub.swim.inbox.packet("us-east", slices.Concat([]byte{msgLabel, byte(len(testFed))}, []byte(testFed), []byte(dead)), 0)
	await(t, "the hub to give the spoke up", func() bool { return !hub.members.counts("eu-west") })
	await(t, "the spoke to return", alive)
}
