package gateway_test

import (
	"crypto/tls"
	"io"
	"net"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// speak says HELLO to a gateway as one of eu-west, then frames, and nothing more.
func speak(t *testing.T, ca *identitytest.CA, to *node, frames []byte) {
	t.Helper()
	speakAs(t, ca, to, frames, federation.ALPNTunnel)
}

func speakAs(t *testing.T, ca *identitytest.CA, to *node, frames []byte, protocols ...string) *tls.Conn {
	t.Helper()
	config := ca.Source(id("eu-west", identity.RoleGateway)).ClientConfig(func(identity.ID) error { return nil },
		federation.GatewayServerName(fed, to.cluster), protocols...)
	c, err := tls.Dial("tcp", to.address, config)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	hello := tunnel.Hello{Version: tunnel.Version, Instance: "gw-9", Cluster: "eu-west", Level: federation.CurrentLevel}
	if _, err := c.Write(append(tunnel.AppendFrame(nil, tunnel.TypeHello, 0, hello.Append(nil)), frames...)); err != nil {
		t.Fatal(err)
	}
	return c
}

// The first release with a version 2 has to reach gateways of this one.
func TestAPeerThatAlsoSpeaksALaterVersionIsServedInOurs(t *testing.T) {
	ca := identitytest.NewCA(t, domain)
	consumer, east := start(t, ca, "eu-west"), start(t, ca, "us-east")
	link(t, consumer, east, east.address)
	east.serve(t, endpoint(t, named("east")))
	open := tunnel.Open{Port: port, Budget: time.Minute}
	c := speakAs(t, ca, east, tunnel.AppendFrame(nil, tunnel.TypeOpen, 1, open.Append(nil)), "causeway-tunnel/2", federation.ALPNTunnel)
	if got := c.ConnectionState().NegotiatedProtocol; got != federation.ALPNTunnel {
		t.Errorf("they speak %q", got)
	}
	for {
		var head [tunnel.HeaderLen]byte
		if _, err := io.ReadFull(c, head[:]); err != nil {
			t.Fatal(err)
		}
		h, err := tunnel.ParseHeader(head)
		if err != nil {
			t.Fatal(err)
		}
		if h.Type == tunnel.TypeOpened {
			return
		}
		if _, err := io.CopyN(io.Discard, c, int64(h.Length)); err != nil {
			t.Fatal(err)
		}
	}
}

func TestFramesOfALaterVersionAreCountedAtThePort(t *testing.T) {
	ca := identitytest.NewCA(t, domain)
	consumer, east := start(t, ca, "eu-west"), start(t, ca, "us-east")
	link(t, consumer, east, east.address)
	speak(t, ca, east, tunnel.AppendFrame(nil, 200, 0, []byte("who knows")))
	await(t, "the frame in the counter", func() bool { return east.count(t, "causeway_tunnel_unknown_frames_total", "") == 1 })
}

// A peer that has opened a stream and then says nothing more, not even PONG, must not
// keep an endpoint's connection for ever.
func TestEndpointIsFreedWhenItsPeerFallsSilent(t *testing.T) {
	t.Parallel()
	ca := identitytest.NewCA(t, domain)
	consumer, east := start(t, ca, "eu-west"), start(t, ca, "us-east")
	link(t, consumer, east, east.address)
	freed := make(chan struct{})
	east.serve(t, endpoint(t, func(c net.Conn) { _, _ = io.Copy(io.Discard, c); close(freed) }))
	open := tunnel.Open{Port: port, Budget: time.Minute}
	speak(t, ca, east, tunnel.AppendFrame(nil, tunnel.TypeOpen, 1, open.Append(nil)))
	select {
	case <-freed:
	case <-time.After(time.Minute):
		t.Fatal("the endpoint still waits")
	}
}
