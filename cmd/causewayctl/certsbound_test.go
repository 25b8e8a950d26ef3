package main

import (
	"crypto/tls"
	"path/filepath"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/pki"
	"github.com/causeway-mesh/causeway/federation/trust/rotation"
)

func TestTheCAThatCertsMakesForAClusterSignsForNoOther(t *testing.T) {
	const domain = "mesh.example.org"
	out := filepath.Join(t.TempDir(), "certs")
	if text, err := ctl(t, "certs", "--out", out, "--clusters", "us-east,eu-west", "--store-host", "store.example.org"); err != nil {
		t.Fatal(err, text)
	}
	secret := readSecrets(t, filepath.Join(out, "us-east.yaml"))["causeway-ca"]
	ca, err := pki.Load([]byte(secret["tls.crt"]), []byte(secret["tls.key"]))
	if err != nil {
		t.Fatal(err)
	}
	member := identity.NewSource()
	if err := member.SetBundle(domain, read(t, out, "root.crt")); err != nil {
		t.Fatal(err)
	}
	for cluster, trusted := range map[federation.ClusterName]bool{"us-east": true, "eu-west": false, "unknown": false} {
		id := identity.ID{TrustDomain: domain, Federation: "demo", Cluster: cluster, Role: identity.RoleOperator}
		pair, err := ca.Issue(pki.Subject{URIs: []string{id.String()}})
		if err != nil {
			t.Fatal(err)
		}
		chain := rotation.Certificates(append(pair.CertPEM, ca.CertPEM...))
		if _, err := member.Verify(tls.ConnectionState{PeerCertificates: chain}); (err == nil) != trusted {
			t.Errorf("a certificate for %s from the CA of us-east: %v", cluster, err)
		}
	}
}
