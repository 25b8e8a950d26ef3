package signature

import (
	"bytes"
	"crypto/ecdsa"
	"crypto/sha256"
	"crypto/x509"
	"slices"

	"github.com/causeway-mesh/causeway/federation/trust/identity"
)

// Author is a certificate chain that has been verified, with the identity that it proves.
type Author struct {
	identity.ID
	chain  []*x509.Certificate
	public *ecdsa.PublicKey
	sum    [sha256.Size]byte
}

// Fingerprint identifies the author's chain.
func (a *Author) Fingerprint() [sha256.Size]byte { return a.sum }

// sumOf hashes a chain.
func sumOf(ders [][]byte) [sha256.Size]byte {
	h := sha256.New()
	for _, der := range ders {
		h.Write([]byte{byte(len(der) >> 16), byte(len(der) >> 8), byte(len(der))}) //nolint:gosec // the length in three bytes
		h.Write(der)
	}
	return [sha256.Size]byte(h.Sum(nil))
}

// sameAuthorities reports whether two chains were issued by the same keys at every level. A
// certificate that does not name its issuer's key matches only itself.
func sameAuthorities(a, b *Author) bool {
	return slices.EqualFunc(a.chain, b.chain, func(x, y *x509.Certificate) bool {
		named := len(x.AuthorityKeyId) > 0 && bytes.Equal(x.AuthorityKeyId, y.AuthorityKeyId)
		return bytes.Equal(x.RawIssuer, y.RawIssuer) && (named || bytes.Equal(x.Raw, y.Raw))
	})
}
