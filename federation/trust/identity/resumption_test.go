package identity_test

import (
	"crypto/tls"
	"testing"

	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
)

func TestAClientThatKeepsSessionsCannotResumeOne(t *testing.T) {
	ca := identitytest.NewCA(t, domain)
	a, b := id("us-east", identity.RoleGateway), id("eu-west", identity.RoleGateway)
	server, client := ca.Source(a).ServerConfig(identity.Exactly(b), "x"), ca.Source(b).ClientConfig(identity.Exactly(a), "any.name", "x")
	client.ClientSessionCache = tls.NewLRUClientSessionCache(1)
	verify := client.VerifyConnection
	client.VerifyConnection = func(state tls.ConnectionState) error {
		if state.DidResume {
			t.Error("the session was resumed")
		}
		return verify(state)
	}
	for range 2 {
		if serverErr, clientErr := handshake(t, server, client); serverErr != nil || clientErr != nil {
			t.Fatal(serverErr, clientErr)
		}
	}
}
