package gossip

import (
	"context"
	"net"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
)

func TestADialAllowsForTheRoundTripThatGatewaysMeasure(t *testing.T) {
	west := newSeat(t, identitytest.NewCA(t, testDomain), "us-west")
	var allowed time.Duration
	d := dialer{env: west.legs.env, peers: west.legs.peers, dial: func(ctx context.Context, _ string) (net.Conn, error) {
		deadline, _ := ctx.Deadline()
		allowed = time.Until(deadline)
		return nil, net.ErrClosed
	}}
	defer func() { _ = west.plug.Close() }()
	const far = 3 * time.Second
	for name, c := range map[string]struct {
		leg  federation.Leg
		long bool
	}{
		"far":          {federation.Leg{To: "us-east", Up: true, RTT: far}, true},
		"near":         {federation.Leg{To: "us-east", Up: true, RTT: 100 * time.Millisecond}, false},
		"far and down": {federation.Leg{To: "us-east", Down: true, RTT: far}, false},
		"another":      {federation.Leg{To: "eu-west", Up: true, RTT: far}, false},
	} {
		west.PublishLegs([]federation.Leg{c.leg})
		_, _ = d.dialAddress(t.Context(), "us-east", "127.0.0.1:1", kindLink)
		if c.long && allowed < 2*far || !c.long && allowed > DefaultConfig().DialTimeout {
			t.Errorf("%s: a dial may take %s", name, allowed)
		}
	}
}
