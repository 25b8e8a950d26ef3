//go:build bench

package gatewaybench

import (
	"context"
	"crypto/tls"
	"io"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

const handshakes = 300 // in each round

// TestBenchHandshakes: what an ingress needs for a peer that it has never seen: a full
// handshake (X25519, P-256, certificates both ways, nothing resumed), one byte there and
// back, and the end.
func TestBenchHandshakes(t *testing.T) {
	w := newWorld(t, loopback, loopback)
	pairs := []*pair{w.causeway(), w.haproxy(), w.nginx()}
	framed := w.ca.Source(id(west, identity.RoleGateway)).ClientConfig(func(identity.ID) error { return nil },
		federation.GatewayServerName(fed, east), federation.ALPNTunnel)
	framed.CurvePreferences = []tls.CurveID{tls.X25519}
	plain := framed.Clone()
	plain.NextProtos = nil
	cpu := costs{}
	turns(t, pairs, func(p *pair) {
		use, config := speakPlainly, plain
		if p.name == "causeway" {
			use, config = speakFrames, framed
		}
		before := p.receive.cpu()
		for range handshakes {
			if err := w.greet(p.ingress, config, use); err != nil {
				t.Fatalf("%s: %v", p.name, err)
			}
		}
		cpu.add(p, float64((p.receive.cpu()-before).Microseconds())/handshakes)
	})
	cpu.print("cold_handshake_cpu", "us")
	line("cold_handshake_cpu_ratio_haproxy", cpu.ratio("haproxy"), "ratio")
}

func (w *world) greet(address string, config *tls.Config, use func(context.Context, *tls.Conn) error) error {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
	defer cancel()
	raw, err := w.west.dial(ctx, address)
	if err != nil {
		return err
	}
	defer func() { _ = raw.Close() }()
	_ = raw.SetDeadline(time.Now().Add(10 * time.Second))
	c := tls.Client(raw, config)
	if err := c.HandshakeContext(ctx); err != nil {
		return err
	}
	return use(ctx, c)
}

func speakPlainly(_ context.Context, c *tls.Conn) error { return echoOnce(c, []byte{doEcho}) }

var started = time.Now()

func speakFrames(ctx context.Context, c *tls.Conn) error {
	t := tunnel.New(c, tunnel.Config{Dialer: true, Instance: "new", Cluster: west, Peer: east}, tunnel.Hooks{},
		func() time.Duration { return time.Since(started) })
	done := make(chan error, 1)
	go func() { done <- t.Run(ctx) }()
	defer func() { t.Close(nil); <-done }()
	s, err := t.Open(tunnel.Open{Port: service("safe"), Budget: 5 * time.Second})
	if err == nil {
		err = s.Await(ctx)
	}
	if err != nil {
		return err
	}
	_, err = s.Relay(&onceLocal{answered: make(chan struct{})})
	return err
}

// onceLocal says one byte, and ends when it has been answered.
type onceLocal struct {
	said     bool
	answered chan struct{} // closed by Write
}

func (l *onceLocal) Read(p []byte) (int, error) {
	if !l.said {
		l.said = true
		p[0] = doEcho
		return 1, nil
	}
	<-l.answered
	return 0, io.EOF
}

func (l *onceLocal) Write(p []byte) (int, error) { close(l.answered); return len(p), nil }
func (l *onceLocal) CloseWrite() error           { return nil }
func (l *onceLocal) Close() error                { return nil }
