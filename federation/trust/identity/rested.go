package identity

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/x509"
	"errors"
	"fmt"
)

// The bounds of a certificate chain that comes with a signature.
const (
	MaxChainCerts = 4
	MaxChainBytes = 16 << 10
)

// ParseChain reads the chain of whoever has signed something, the leaf first, from DER.
// It verifies nothing. An error says which bound was passed (MaxChainCerts,
// MaxChainBytes), what can't be read, or that the leaf's key is not ECDSA P-256.
func ParseChain(ders [][]byte) ([]*x509.Certificate, *ecdsa.PublicKey, error) {
	if len(ders) == 0 || len(ders) > MaxChainCerts {
		return nil, nil, fmt.Errorf("chain of %d certificates, want 1 to %d", len(ders), MaxChainCerts)
	}
	bytes := 0
	for _, der := range ders {
		bytes += len(der)
	}
	if bytes > MaxChainBytes {
		return nil, nil, fmt.Errorf("chain of %d bytes, at most %d are allowed", bytes, MaxChainBytes)
	}
	chain := make([]*x509.Certificate, 0, len(ders))
	for _, der := range ders {
		cert, err := x509.ParseCertificate(der)
		if err != nil {
			return nil, nil, fmt.Errorf("reading the chain: %w", err)
		}
		chain = append(chain, cert)
	}
	public, ok := chain[0].PublicKey.(*ecdsa.PublicKey)
	if !ok || public.Curve != elliptic.P256() {
		return nil, nil, errors.New("the signer's key is not ECDSA P-256")
	}
	return chain, public, nil
}
