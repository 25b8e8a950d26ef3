package ingress

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"net"
	"os"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/pki"
	"github.com/causeway-mesh/causeway/gateway/ingress/dispatch"
	"github.com/causeway-mesh/causeway/internal/testport"
)

// storeRig has the TLS configurations of a store's member and of its clients.
type storeRig struct{ server, client *tls.Config }

func newStoreRig(t *testing.T) storeRig {
	t.Helper()
	ca, err := pki.NewAuthority("store")
	if err != nil {
		t.Fatal(err)
	}
	issued, err := ca.Issue(pki.Subject{DNSNames: []string{federation.StoreServerName("prod"), federation.StorePeerServerName("prod")}})
	if err != nil {
		t.Fatal(err)
	}
	pair, err := tls.X509KeyPair(issued.CertPEM, issued.KeyPEM)
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca.CertPEM)
	certs := []tls.Certificate{pair}
	return storeRig{
		server: &tls.Config{MinVersion: tls.VersionTLS13, Certificates: certs, ClientCAs: roots, ClientAuth: tls.RequireAndVerifyClientCert},
		client: &tls.Config{MinVersion: tls.VersionTLS13, Certificates: certs, RootCAs: roots},
	}
}

// port greets each client with one letter, and then echoes. Like etcd it waits for a handshake for ever.
func (r storeRig) port(t *testing.T, letter string) string {
	t.Helper()
	l, err := tls.Listen("tcp", "127.0.0.1:0", r.server)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			go func() {
				defer func() { _ = c.Close() }()
				_, _ = io.WriteString(c, letter)
				_, _ = io.Copy(c, c)
			}()
		}
	}()
	return l.Addr().String()
}

// greeted connects through a gateway, and returns the letter of the port that answers.
func (r storeRig) greeted(t *testing.T, gateway, serverName string) (*tls.Conn, string, error) {
	t.Helper()
	cfg := r.client.Clone()
	cfg.ServerName = serverName
	c, err := tls.DialWithDialer(&net.Dialer{Timeout: time.Minute}, "tcp", gateway, cfg)
	if err != nil {
		return nil, "", err
	}
	t.Cleanup(func() { _ = c.Close() })
	_ = c.SetDeadline(time.Now().Add(time.Minute))
	letter := make([]byte, 1)
	_, err = io.ReadFull(c, letter)
	return c, string(letter), err
}

func isAlert(err error) bool {
	var op *net.OpError
	return errors.As(err, &op) && op.Op == "remote error"
}

func TestTheServerNameChoosesTheStoresPort(t *testing.T) {
	r := newStoreRig(t)
	store := Store{Client: r.port(t, "c"), Peer: r.port(t, "p")}
	gateway := listening(t, func(c *Config) { c.Store = store })
	for name, want := range map[string]string{federation.StoreServerName("prod"): "c", federation.StorePeerServerName("prod"): "p"} {
		if _, got, err := r.greeted(t, gateway, name); err != nil || got != want {
			t.Errorf("%s: port %q answers, want %q: %v", name, got, want, err)
		}
	}
	if _, _, err := r.greeted(t, gateway, federation.StoreServerName("other")); !isAlert(err) {
		t.Errorf("another federation's store: %v, want the one alert", err)
	}
	if _, _, err := r.greeted(t, listening(t, func(*Config) {}), federation.StoreServerName("prod")); !isAlert(err) {
		t.Errorf("a cluster without a member: %v, want the one alert", err)
	}
}

// An alert would make the operators report Untrusted.
func TestAStoreThatIsDownGetsItsClientsNoAlert(t *testing.T) {
	down := testport.Reserve(t)
	gateway := listening(t, func(c *Config) { c.Store.Client = down })
	if _, _, err := newStoreRig(t).greeted(t, gateway, federation.StoreServerName("prod")); err == nil || isAlert(err) {
		t.Errorf("got %v, want a closed connection", err)
	}
}

// helloOnly lets a TLS client send its ClientHello, and nothing after it.
type helloOnly struct {
	net.Conn
	sent bool
}

func (h *helloOnly) Write(p []byte) (int, error) {
	if h.sent {
		return len(p), nil
	}
	h.sent = true
	return h.Conn.Write(p)
}

func TestOnlyAnUnfinishedHandshakeWithTheStoreTimesOut(t *testing.T) {
	r := newStoreRig(t)
	member := r.port(t, "c")
	gateway := listening(t, func(c *Config) {
		c.Store.Client, c.HelloTimeout, c.HandshakeTimeout = member, 3*time.Second, 3*time.Second
	})
	earlier, _, err := r.greeted(t, gateway, federation.StoreServerName("prod"))
	if err != nil {
		t.Fatal(err)
	}
	raw, err := net.Dial("tcp", gateway)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = raw.Close() }()
	_ = raw.SetDeadline(time.Now().Add(time.Minute))
	cfg := r.client.Clone()
	cfg.ServerName = federation.StoreServerName("prod")
	if _, err := tls.Client(&helloOnly{Conn: raw}, cfg).Read(make([]byte, 1)); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("the stalled handshake: %v, want it closed", err)
	}
	if _, err := io.WriteString(earlier, "x"); err != nil {
		t.Fatal(err)
	}
	if _, err := earlier.Read(make([]byte, 1)); err != nil {
		t.Errorf("the older connection, which has authenticated: %v", err)
	}
}

func TestAnUnprovenSourceHasALimitOfStoreConnections(t *testing.T) {
	r := newStoreRig(t)
	member := r.port(t, "c")
	gateway := listening(t, func(c *Config) { c.Store.Client = member })
	for i := range dispatch.MaxStorePerSource {
		if _, _, err := r.greeted(t, gateway, federation.StoreServerName("prod")); err != nil {
			t.Fatalf("connection %d: %v", i+1, err)
		}
	}
	if _, _, err := r.greeted(t, gateway, federation.StoreServerName("prod")); err == nil || isAlert(err) {
		t.Errorf("one more: %v, want a closed connection", err)
	}
}
