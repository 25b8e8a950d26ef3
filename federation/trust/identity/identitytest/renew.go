package identitytest

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"testing"
	"time"
)

// Renew returns a root as cert-manager renews one: with the same key and name, and valid between two moments.
func Renew(t testing.TB, rootPEM, keyPEM []byte, notBefore, notAfter time.Time) []byte {
	t.Helper()
	pair, err := tls.X509KeyPair(rootPEM, keyPEM)
	if err != nil {
		t.Fatal(err)
	}
	root := pair.Leaf
	root.SerialNumber, root.NotBefore, root.NotAfter = nil, notBefore, notAfter
	der, err := x509.CreateCertificate(rand.Reader, root, root, root.PublicKey, pair.PrivateKey)
	if err != nil {
		t.Fatal(err)
	}
	return encode("CERTIFICATE", der)
}
