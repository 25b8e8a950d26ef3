package gateway_test

import (
	"bytes"
	"context"
	"crypto/tls"
	"io"
	"log/slog"
	"net"
	"sync/atomic"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
	"github.com/causeway-mesh/causeway/federation/trust/join"
	"github.com/causeway-mesh/causeway/federation/trust/jointoken"
)

// oneToken is an inviter that has one live token, and welcomes whoever names it.
type oneToken string

func (o oneToken) Live(_ context.Context, id string) bool { return id == string(o) }

func (oneToken) Redeem(_ context.Context, _ string, newcomer identity.ID, _ join.Request) (join.Welcome, error) {
	return join.Welcome{Authors: []federation.ClusterName{newcomer.Cluster}}, nil
}

// inviting starts a gateway whose leading operator is served by handle.
func inviting(t *testing.T, ca *identitytest.CA, handle func(net.Conn)) *node {
	t.Helper()
	operator := endpoint(t, handle)
	east := start(t, ca, "us-east")
	east.publish(t, func(x *table.Table) {
		x.Operators = []table.Operator{{Name: "op", GossipAddress: operator, Leader: true}}
	})
	return east
}

// recorded keeps what a client has read.
type recorded struct {
	net.Conn
	read bytes.Buffer
}

func (r *recorded) Read(p []byte) (int, error) { return io.TeeReader(r.Conn, &r.read).Read(p) }

// knock sends a ClientHello, and returns the bytes of the answer.
func knock(t *testing.T, address, serverName, protocol string) []byte {
	t.Helper()
	raw, err := net.Dial("tcp", address)
	if err != nil {
		t.Error(err)
		return nil
	}
	defer func() { _ = raw.Close() }()
	_ = raw.SetDeadline(time.Now().Add(time.Minute))
	c := &recorded{Conn: raw}
	_ = tls.Client(c, &tls.Config{MinVersion: tls.VersionTLS13, ServerName: serverName, NextProtos: []string{protocol}}).Handshake()
	return c.read.Bytes()
}

func TestOnlyALiveJoinTokenGetsMoreThanTheGenericAlert(t *testing.T) {
	ca := identitytest.NewCA(t, domain)
	token := jointoken.Token{Federation: fed, Inviter: jointoken.Inviter{Cluster: "us-east", TrustDomain: domain, Bundle: string(ca.Bundle())}}
	token.ID, token.Secret = jointoken.NewCredentials()
	server := join.NewServer(ca.Source(id("us-east", identity.RoleOperator)), oneToken(token.ID), slog.New(slog.DiscardHandler))
	east := inviting(t, ca, func(c net.Conn) {
		if conn := tls.Server(c, &tls.Config{MinVersion: tls.VersionTLS13, GetConfigForClient: server.ConfigFor}); conn.Handshake() == nil {
			server.Serve(context.Background(), conn)
		}
	})

	own := identitytest.NewCA(t, federation.ClusterTrustDomain(fed, "eu-west"))
	cert, key := own.Issue(identity.ID{TrustDomain: own.Domain(), Federation: fed, Cluster: "eu-west", Role: identity.RoleOperator})
	newcomer := join.Newcomer{CertPEM: cert, KeyPEM: key, Bundle: own.Bundle()}
	if welcome, err := join.Redeem(t.Context(), token, east.address, newcomer); err != nil || len(welcome.Authors) != 1 {
		t.Fatalf("redeeming through the gateway: %+v, %v", welcome, err)
	}
	newcomer.StoreRequest = bytes.Repeat([]byte("a"), 64<<10)
	if _, err := join.Redeem(t.Context(), token, east.address, newcomer); err == nil {
		t.Error("a request of 64 KiB was answered")
	}

	generic := knock(t, east.address, "example.org", "h2")
	other, _ := jointoken.NewCredentials()
	for _, name := range []string{
		federation.JoinServerName(fed, "us-east", other), federation.JoinServerName("staging", "us-east", token.ID), federation.JoinServerName(fed, "us-west", token.ID),
	} {
		if got := knock(t, east.address, name, federation.ALPNJoin); len(got) == 0 || !bytes.Equal(got, generic) {
			t.Errorf("%s is answered % x, and any other name % x", name, got, generic)
		}
	}
}

func TestJoinsAreBoundedInNumberAndRate(t *testing.T) {
	var reached atomic.Int32
	release := make(chan struct{})
	east := inviting(t, identitytest.NewCA(t, domain), func(net.Conn) { reached.Add(1); <-release })
	name, ended := federation.JoinServerName(fed, "us-east", "abc"), make(chan struct{}, 4)
	began := time.Now()
	for range cap(ended) {
		go func() { knock(t, east.address, name, federation.ALPNJoin); ended <- struct{}{} }()
	}
	await(t, "four joins at the operator", func() bool { return reached.Load() == 4 })
	knock(t, east.address, name, federation.ALPNJoin)
	if got := reached.Load(); got != 4 {
		t.Errorf("%d joins of one source reached the operator at once", got)
	}
	close(release)
	for range cap(ended) {
		<-ended
	}
	for range 200 {
		knock(t, east.address, name, federation.ALPNJoin)
	}
	if got, most := reached.Load(), 20+10*time.Since(began).Seconds(); float64(got) > most {
		t.Errorf("%d joins reached the operator, at most %.0f may", got, most)
	}
}

func TestATunnelIsAcceptedOnlyUnderItsOwnClustersRoot(t *testing.T) {
	roots := map[federation.ClusterName]*identitytest.CA{}
	for _, c := range []federation.ClusterName{"us-east", "us-west", "eu-west"} {
		roots[c] = identitytest.NewCA(t, federation.ClusterTrustDomain(fed, c))
	}
	east := start(t, roots["us-east"], "us-east")
	east.publish(t, func(x *table.Table) {
		x.Bundles = map[federation.TrustDomain][]byte{}
		for c, ca := range roots {
			x.Bundles[ca.Domain()] = ca.Bundle()
			if c != east.cluster {
				x.Peers[c] = table.Peer{Cluster: c, TrustDomain: ca.Domain()}
			}
		}
	})
	for signer, ca := range roots {
		for _, claimed := range []federation.ClusterName{"us-west", "eu-west"} {
			for _, td := range []federation.TrustDomain{ca.Domain(), roots[claimed].Domain()} {
				client := ca.Source(identity.ID{TrustDomain: td, Federation: fed, Cluster: claimed, Role: identity.RoleGateway})
				if err := client.SetBundles(map[federation.TrustDomain][]byte{east.domain: roots["us-east"].Bundle()}); err != nil {
					t.Fatal(err)
				}
				err := refused(east.address, client.ClientConfig(func(identity.ID) error { return nil }, federation.GatewayServerName(fed, "us-east"), federation.ALPNTunnel))
				if (err == nil) != (signer == claimed) {
					t.Errorf("the root of %s signs for %s in %s: %v", signer, claimed, td, err)
				}
			}
		}
	}
}
