package gateway_test

import (
	"context"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/identity/identitytest"
	"github.com/causeway-mesh/causeway/gateway"
	"github.com/causeway-mesh/causeway/gateway/tunnel/record"
)

// crossing is the way from one gateway to another, on which a burst meets a cold pool.
type crossing struct {
	consumer, east *node
	egress         string
	bursting       atomic.Bool
	// open ends when full handshakes may pass again: until then they pile up, as on a long way.
	open context.Context
	pass func()
}

// newCrossing asks divert where a connection goes that offers a session in its first bytes.
func newCrossing(t *testing.T, ca *identitytest.CA, egress, ingress func(*gateway.Config), divert func(x *crossing, first []byte) *node) *crossing {
	t.Helper()
	x := &crossing{}
	x.open, x.pass = context.WithCancel(t.Context())
	via := endpoint(t, func(c net.Conn) {
		first := make([]byte, 4<<10)
		n, _ := c.Read(first)
		held, to := x.bursting.Load(), x.east
		if record.ReadOffer(first[:n], federation.GatewayServerName(fed, "us-east"), federation.ALPNTunnel) != nil {
			to = divert(x, first[:n])
			x.pass()
		} else if held {
			<-x.open.Done()
		}
		on, err := net.Dial("tcp", to.address)
		if err != nil {
			return
		}
		_, _ = on.Write(first[:n])
		go func() { _, _ = io.Copy(on, c); _ = on.Close() }()
		_, _ = io.Copy(c, on)
	})
	serving := endpoint(t, named("east"))
	x.consumer, x.east = startWith(t, ca, "eu-west", egress), startWith(t, ca, "us-east", ingress)
	x.bursting.Store(false) // east is set
	link(t, x.consumer, x.east, via)
	x.east.serve(t, serving)
	x.consumer.up(t, 1)
	x.egress = x.consumer.route(t, "us-east")
	return x
}

func asShipped(*gateway.Config) {}

func straight(x *crossing, _ []byte) *node { return x.east }

const crowd = 40

// burst has clients come at once, each of which needs a tunnel of its own. All have to be served.
func (x *crossing) burst(t *testing.T, meanwhile func()) {
	t.Helper()
	x.bursting.Store(true)
	var all sync.WaitGroup
	for range crowd {
		c, err := net.Dial("tcp", x.egress)
		if err != nil {
			t.Fatal(err)
		}
		defer func() { _ = c.Close() }()
		_ = c.SetDeadline(time.Now().Add(time.Minute))
		all.Go(func() {
			if got, err := talk(c); got != "east hello" {
				t.Errorf("a client gets %q, %v", got, err)
			}
		})
	}
	meanwhile()
	all.Wait()
}

func (x *crossing) resumptions(t *testing.T) (begun, refused float64) {
	t.Helper()
	return x.consumer.count(t, "causeway_tunnel_dials_total", "resuming"), x.consumer.count(t, "causeway_tunnel_resumptions_refused_total", "us-east")
}

func TestBurstResumesASessionThatCannotBeReplayed(t *testing.T) {
	var captured atomic.Pointer[[]byte]
	x := newCrossing(t, identitytest.NewCA(t, domain), asShipped, asShipped, func(x *crossing, first []byte) *node {
		captured.CompareAndSwap(nil, &first)
		return x.east
	})
	x.burst(t, func() {})
	if begun, refused := x.resumptions(t); begun == 0 || refused > 0 {
		t.Fatalf("%v tunnels were to resume, %v have not", begun, refused)
	}
	c, err := net.Dial("tcp", x.east.address)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = c.Close() }()
	_, _ = c.Write(*captured.Load())
	await(t, "the replay's refusal", func() bool { return x.east.count(t, "causeway_ingress_refused_total", "resumption") == 1 })
}

func TestBurstIsServedWhereAnotherGatewaySharesTheAddress(t *testing.T) {
	ca := identitytest.NewCA(t, domain)
	other := start(t, ca, "us-east")
	other.serve(t)
	x := newCrossing(t, ca, asShipped, asShipped, func(*crossing, []byte) *node { return other })
	x.burst(t, func() {})
	if begun, refused := x.resumptions(t); refused == 0 || begun > 2*crowd {
		t.Errorf("%v tunnels were to resume, %v have not", begun, refused)
	}
}

func TestEitherEndCanAskForFullHandshakes(t *testing.T) {
	full := func(c *gateway.Config) { c.FullHandshakes = true }
	for name, ends := range map[string][2]func(*gateway.Config){"egress": {full, asShipped}, "ingress": {asShipped, full}} {
		t.Run(name, func(t *testing.T) {
			x := newCrossing(t, identitytest.NewCA(t, domain), ends[0], ends[1], straight)
			x.burst(t, func() {
				await(t, "the whole burst", func() bool { return x.consumer.gw.Paths()[0].Load() >= crowd })
				x.pass()
			})
			if begun, _ := x.resumptions(t); begun > 0 {
				t.Errorf("%v tunnels were to resume", begun)
			}
		})
	}
}
