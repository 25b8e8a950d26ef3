package policystore_test

import (
	"crypto/tls"
	"crypto/x509"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/policystore/server"
	"github.com/causeway-mesh/causeway/federation/policystore/storetest"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
	"github.com/causeway-mesh/causeway/internal/testport"
)

func TestWrongCAIsToldAsUntrusted(t *testing.T) {
	t.Parallel()
	ca, other := identitytest.NewCA(t, "d"), identitytest.NewCA(t, "d")
	id := identity.ID{TrustDomain: "d", Federation: "prod", Cluster: "a", Role: identity.RoleOperator}
	cert, key := ca.Issue(id)
	dir := t.TempDir()
	for name, data := range map[string][]byte{"tls.crt": cert, "tls.key": key, "ca.crt": ca.Bundle()} {
		if err := os.WriteFile(filepath.Join(dir, name), data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	cfg := server.DefaultConfig()
	cfg.DataDir, cfg.ListenClient = filepath.Join(dir, "data"), testport.Reserve(t)
	cfg.CertFile, cfg.KeyFile, cfg.ClientCAFile = filepath.Join(dir, "tls.crt"), filepath.Join(dir, "tls.key"), filepath.Join(dir, "ca.crt")
	storetest.Start(t, cfg)
	pair, err := tls.X509KeyPair(cert, key)
	if err != nil {
		t.Fatal(err)
	}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(other.Bundle())
	client := policystore.DefaultConfig()
	client.Federation, client.Cluster, client.Endpoints = "prod", "a", []string{"https://" + cfg.ListenClient}
	client.TLS = &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: roots, Certificates: []tls.Certificate{pair}}
	client.Unsealed = true
	s, err := policystore.New(client, policystore.Deps{Log: slog.New(slog.DiscardHandler), Metrics: prometheus.NewRegistry()})
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan error, 1)
	go func() { done <- s.Run(t.Context()) }()
	t.Cleanup(func() { <-done })
	await(t, "the distrust to be told", func() bool { return s.Status().Reason == policystore.Untrusted })
	if m := s.Status().Message; !strings.Contains(m, "CA") && !strings.Contains(m, "ca.crt") && !strings.Contains(m, "authority") {
		t.Errorf("the message does not say what to look at: %s", m)
	}
}
