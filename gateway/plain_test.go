package gateway_test

import (
	"bufio"
	"bytes"
	"crypto"
	"crypto/tls"
	"errors"
	"io"
	"net"
	"net/netip"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
	"github.com/causeway-mesh/causeway/gateway/socket"
)

const checkoutName = "checkout.shop.svc.clusterset.local"

// dialTLS is what another proxy does: TLS with a server name, and no tunnel.
func dialTLS(t *testing.T, address string, who *identity.Source, name string, alpn ...string) (*tls.Conn, error) {
	t.Helper()
	anybody := func(identity.ID) error { return nil }
	c, err := tls.DialWithDialer(&net.Dialer{Timeout: time.Minute}, "tcp", address, who.ClientConfig(anybody, name, alpn...))
	if err != nil {
		return nil, err
	}
	t.Cleanup(func() { _ = c.Close() })
	_ = c.SetDeadline(time.Now().Add(time.Minute))
	return c, nil
}

func TestPlainTLSReachesAServiceByItsName(t *testing.T) {
	ca, _, east, _ := pair(t)
	east.serve(t, endpoint(t, func(c net.Conn) {
		all, _ := io.ReadAll(c) // until the client's half-close
		_, _ = c.Write(bytes.ToUpper(all))
	}))
	member := ca.Source(id("eu-west", identity.RoleGateway))
	for _, name := range []string{checkoutName, "80." + checkoutName} {
		for _, alpn := range [][]string{nil, {"h2"}, {"h2", "http/1.1"}} {
			c, err := dialTLS(t, east.address, member, name, alpn...)
			if err != nil {
				t.Fatalf("%s %q: %v", name, alpn, err)
			}
			if got := c.ConnectionState().NegotiatedProtocol; len(alpn) > 0 && got != alpn[len(alpn)-1] {
				t.Errorf("of %q %q was chosen", alpn, got)
			}
			body := strings.Repeat("x", 100_000)
			if _, err := io.WriteString(c, body); err != nil {
				t.Fatal(err)
			}
			if err := c.CloseWrite(); err != nil {
				t.Fatal(err)
			}
			if got, err := io.ReadAll(c); err != nil || string(got) != strings.ToUpper(body) {
				t.Fatalf("%s: %d bytes, %v", name, len(got), err)
			}
		}
	}
}

// dialAltered is dialTLS with another certificate than who has.
func dialAltered(t *testing.T, address string, who *identity.Source, name string, alter func(*tls.Certificate)) (*tls.Conn, error) {
	t.Helper()
	conf := who.ClientConfig(func(identity.ID) error { return nil }, name)
	own := conf.GetClientCertificate
	conf.GetClientCertificate = func(r *tls.CertificateRequestInfo) (*tls.Certificate, error) {
		cert, err := own(r)
		if err != nil {
			return nil, err
		}
		other := *cert
		alter(&other)
		return &other, nil
	}
	c, err := tls.DialWithDialer(&net.Dialer{Timeout: time.Minute}, "tcp", address, conf)
	if err == nil {
		t.Cleanup(func() { _ = c.Close() })
		_ = c.SetDeadline(time.Now().Add(time.Minute))
	}
	return c, err
}

// forger signs something else than it is asked to.
type forger struct{ crypto.Signer }

func (f forger) Sign(r io.Reader, digest []byte, o crypto.SignerOpts) ([]byte, error) {
	return f.Signer.Sign(r, make([]byte, len(digest)), o)
}

// A gateway shows its certificate to everybody: who presents it without its key learns nothing
// of what there is.
func TestPlainTLSTellsNothingToWhoHasACertificateWithoutItsKey(t *testing.T) {
	ca, _, east, _ := pair(t)
	east.serve(t, endpoint(t, named("east")))
	member := ca.Source(id("eu-west", identity.RoleGateway))
	answers := map[string]bool{}
	for _, name := range []string{"80." + checkoutName, "81." + checkoutName, "nothing.shop.svc.clusterset.local"} {
		c, err := dialAltered(t, east.address, member, name, func(c *tls.Certificate) { c.PrivateKey = forger{c.PrivateKey.(crypto.Signer)} })
		if err == nil {
			_, err = c.Read(make([]byte, 1))
		}
		if err == nil {
			t.Fatalf("%s: it is served", name)
		}
		answers[err.Error()] = true
	}
	if len(answers) != 1 {
		t.Errorf("the answers tell services apart: %v", answers)
	}
}

// What the chain says is true: only its length tells who would fill our memory.
func TestHandshakeWithTooManyBytesIsRefused(t *testing.T) {
	ca, _, east, _ := pair(t)
	east.serve(t, endpoint(t, named("east")))
	member := ca.Source(id("eu-west", identity.RoleGateway))
	for size, served := range map[int]bool{8 << 10: true, 100 << 10: false} {
		c, err := dialAltered(t, east.address, member, "80."+checkoutName, func(c *tls.Certificate) {
			c.Certificate = slices.Concat(c.Certificate, slices.Repeat(c.Certificate[:1], size/len(c.Certificate[0])))
		})
		if err == nil {
			_, err = talk(c)
		}
		if (err == nil) != served {
			t.Errorf("with %d bytes: %v", size, err)
		}
	}
}

// What is answered must not tell what there is: a member gets a reset, whoever is none an alert.
func TestPlainTLSRefusesUnknownForbiddenAndStrangerAlike(t *testing.T) {
	ca, _, east, _ := pair(t)
	east.serve(t, endpoint(t, named("east")))
	other := federation.ServicePort{Service: port.Service, Port: 81}
	kept := federation.ServicePort{Service: port.Service, Port: 83}
	east.publish(t, func(x *table.Table) {
		x.Served[other], x.Served[kept] = table.Served{Port: other}, table.Served{Port: kept}
		restrict(x)
		for _, open := range []federation.ServicePort{port, other} {
			s := x.Served[open]
			s.Residencies = nil
			x.Served[open] = s
		}
	})
	member := ca.Source(id("eu-west", identity.RoleGateway))
	foreign := identitytest.NewCA(t, domain).Source(id("eu-west", identity.RoleGateway))
	if err := foreign.SetBundle(domain, ca.Bundle()); err != nil {
		t.Fatal(err)
	}
	answers := map[string]string{}
	for what, c := range map[string]struct {
		who  *identity.Source
		name string
	}{
		"no such service":              {member, "nothing.shop.svc.clusterset.local"},
		"no such port":                 {member, "82." + checkoutName},
		"two ports, and none is named": {member, checkoutName},
		"kept from it by a residency":  {member, "83." + checkoutName},
		"no member":                    {ca.Source(id("ap-south", identity.RoleGateway)), "80." + checkoutName},
		"no gateway":                   {ca.Source(id("eu-west", identity.RoleOperator)), "80." + checkoutName},
		"a stranger":                   {foreign, "80." + checkoutName},
		"a stranger to nothing":        {foreign, "nothing.shop.svc.clusterset.local"},
	} {
		conn, err := dialTLS(t, east.address, c.who, c.name)
		if err == nil { // in TLS 1.3 the refusal comes after the client's part
			_, err = conn.Read(make([]byte, 1))
		}
		if err == nil || errors.Is(err, io.EOF) {
			t.Errorf("%s: %v, want a refusal", what, err)
			continue
		}
		answer := err.Error()
		if errors.Is(err, syscall.ECONNRESET) {
			answer = "reset"
		}
		if authenticated := c.who == member; authenticated != (answer == "reset") {
			t.Errorf("%s: %v", what, err)
		}
		answers[answer] += what + "; "
	}
	if len(answers) != 2 {
		t.Errorf("the answers tell them apart: %q", answers)
	}
}

func TestPlainTLSEndsWithItsPeersMembership(t *testing.T) {
	ca, _, east, _ := pair(t)
	east.serve(t, endpoint(t, named("east")))
	c, err := dialTLS(t, east.address, ca.Source(id("eu-west", identity.RoleGateway)), checkoutName)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := talk(c); err != nil || got != "east hello" {
		t.Fatalf("%q, %v", got, err)
	}
	east.publish(t, func(x *table.Table) { delete(x.Peers, "eu-west") })
	if got, err := io.ReadAll(c); err == nil {
		t.Fatalf("it ended as if all was said: %q", got)
	}
}

// With the ServiceExport's annotation an endpoint is told of its client, whatever way that
// came.
func TestEndpointsLearnTheirClientFromTheProxyProtocol(t *testing.T) {
	ca, consumer, east, egress := pair(t)
	told := make(chan []byte, 1)
	header := len(socket.ProxyHeader(netip.MustParseAddrPort("127.0.0.1:1"), &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: 1}))
	address := endpoint(t, func(c net.Conn) {
		r := bufio.NewReader(c)
		b := make([]byte, header)
		if _, err := io.ReadFull(r, b); err != nil {
			return
		}
		told <- b
		line, _ := r.ReadString('\n')
		_, _ = io.WriteString(c, "east "+line)
	})
	served := table.Served{Port: port, Endpoints: []string{address}, ProxyProtocol: true}
	east.publish(t, func(x *table.Table) { x.Served[port] = served })
	consumer.publish(t, func(x *table.Table) { x.Served[port] = served })
	check := func(way string, c net.Conn, err error) {
		t.Helper()
		if err != nil {
			t.Fatal(way, err)
		}
		defer func() { _ = c.Close() }()
		_ = c.SetDeadline(time.Now().Add(time.Minute))
		if got, err := talk(c); err != nil || got != "east hello" {
			t.Fatalf("%s: %q, %v", way, got, err)
		}
		to := net.TCPAddrFromAddrPort(netip.MustParseAddrPort(address))
		if got, want := <-told, socket.ProxyHeader(c.LocalAddr().(*net.TCPAddr).AddrPort(), to); !slices.Equal(got, want) {
			t.Errorf("%s: told\n%x, want\n%x", way, got, want)
		}
	}
	c, err := net.Dial("tcp", egress)
	check("through a tunnel", c, err)
	plain, err := dialTLS(t, east.address, ca.Source(id("eu-west", identity.RoleGateway)), checkoutName)
	check("without a tunnel", plain, err)
	local := consumer.route(t, "eu-west")
	for len(told) > 0 { // route has tried the port
		<-told
	}
	c, err = net.Dial("tcp", local)
	check("in the same cluster", c, err)
}
