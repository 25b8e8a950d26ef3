package ingress

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
)

// listening is an ingress that nobody can authenticate to, and its address.
func listening(t *testing.T, change func(*Config)) string {
	t.Helper()
	cfg := DefaultConfig()
	cfg.Federation, cfg.Cluster, cfg.Instance, cfg.Drain = "prod", "us-east", "gw-1", 0
	change(&cfg)
	began := time.Now()
	g, err := New(cfg, Deps{
		Table: func() *table.Table { return &table.Table{} }, Identity: identity.NewSource(),
		Recorder: telemetry.New(prometheus.NewRegistry(), slog.New(slog.DiscardHandler)),
		Log:      slog.New(slog.DiscardHandler), Now: func() time.Duration { return time.Since(began) },
	})
	if err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	done := make(chan error)
	go func() { done <- g.Run(ctx, l) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
	})
	return l.Addr().String()
}

// stays says whether a new connection is kept for a time; else it was reset.
func stays(t *testing.T, address, from string, within time.Duration) bool {
	t.Helper()
	d := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}
	c, err := d.Dial("tcp", address)
	if errors.Is(err, syscall.ECONNRESET) {
		return false // it was refused before we saw that it stood
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = c.Close() })
	_ = c.SetReadDeadline(time.Now().Add(within))
	_, err = c.Read(make([]byte, 1))
	if errors.Is(err, syscall.ECONNRESET) {
		return false
	}
	var timeout net.Error
	if !errors.As(err, &timeout) || !timeout.Timeout() {
		t.Fatalf("from %s: %v", from, err)
	}
	return true
}

func TestOneSourceLeavesHandshakesToOthersAndStrangersToMembers(t *testing.T) {
	address := listening(t, func(c *Config) {
		c.HelloTimeout, c.HandshakeTimeout = time.Hour, time.Hour
		c.MaxHandshakes, c.MaxHandshakesPerSource = 4, 2
	})
	for _, step := range []struct {
		from  string
		stays bool
	}{{"127.0.0.2", true}, {"127.0.0.2", true}, {"127.0.0.2", false}, {"127.0.0.3", true}, {"127.0.0.4", false}} {
		within := time.Minute // for a reset that must come
		if step.stays {
			within = time.Second
		}
		if got := stays(t, address, step.from, within); got != step.stays {
			t.Errorf("a connection from %s: kept is %t", step.from, got)
		}
	}
}
