package pki

import (
	"crypto/x509"
	"encoding/pem"
	"testing"
	"time"
)

func ends(t *testing.T, certPEM []byte) time.Time {
	t.Helper()
	block, _ := pem.Decode(certPEM)
	cert, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		t.Fatal(err)
	}
	return cert.NotAfter
}

func TestNothingOutlivesItsAuthority(t *testing.T) {
	root, err := NewAuthorityFor("root", time.Hour)
	if err != nil {
		t.Fatal(err)
	}
	root.Validity = 1000 * time.Hour
	below, err := root.Intermediate("below")
	if err != nil {
		t.Fatal(err)
	}
	pair, err := below.Issue(Subject{CommonName: "a"})
	if err != nil {
		t.Fatal(err)
	}
	for name, cert := range map[string][]byte{"intermediate": below.CertPEM, "certificate": pair.CertPEM} {
		if got := ends(t, cert); !got.Equal(root.Ends()) {
			t.Errorf("the %s ends %s, the root %s", name, got, root.Ends())
		}
	}
}
