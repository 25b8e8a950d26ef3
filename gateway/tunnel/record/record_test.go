package record

import (
	"bytes"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"testing"

	"github.com/causeway-mesh/causeway/federation/identity"
	"github.com/causeway-mesh/causeway/federation/identity/identitytest"
	"github.com/causeway-mesh/causeway/gateway/internal/tlsconn"
)

// counting counts the writes below TLS.
type counting struct {
	net.Conn
	writes int
}

func (c *counting) Write(p []byte) (int, error) { c.writes++; return c.Conn.Write(p) }

func TestBothEndsAreCryptoTLSAndABatchIsOneWrite(t *testing.T) {
	id := identity.ID{TrustDomain: "example.org", Federation: "prod", Cluster: "us-east", Role: identity.RoleGateway}
	source := identitytest.NewCA(t, id.TrustDomain).Source(id)
	near, far := net.Pipe()
	defer near.Close()
	handshake := Server(far, source.ServerConfig(identity.Exactly(id)))
	shaken := make(chan error)
	go func() { shaken <- handshake.Run() }()
	below := &counting{Conn: near}
	client, err := Client(t.Context(), below, source.ClientConfig(identity.Exactly(id), "us-east"))
	if err := errors.Join(err, <-shaken); err != nil {
		t.Fatal(err)
	}
	server, _ := handshake.Secure()
	for _, conn := range []Secure{client, server} {
		if _, ok := conn.(*tls.Conn); !ok {
			t.Fatalf("the connection is a %T", conn)
		}
	}

	want := bytes.Repeat([]byte("four records"), 5000)
	got := make([]byte, len(want))
	go func() { _, err := io.ReadFull(server, got); shaken <- err }()
	batcher, before := client.NetConn().(*tlsconn.Batcher), below.writes
	batcher.Begin()
	_, err = client.Write(want)
	if err := errors.Join(err, batcher.Flush(), <-shaken); err != nil || !bytes.Equal(got, want) || below.writes != before+1 {
		t.Errorf("%d writes, error %v", below.writes-before, err)
	}
}
