package pki

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"errors"
	"fmt"
	"time"
)

// MaxRequestBytes bounds a PEM certificate request. One for a P-256 key has about 400 bytes.
const MaxRequestBytes = 4 << 10

// NewKey makes a private key, as PEM.
func NewKey() ([]byte, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, fmt.Errorf("making a key: %w", err)
	}
	return encodeKey(key)
}

// NewRequest makes a PEM certificate request for a key of NewKey.
func NewRequest(keyPEM []byte, commonName string) ([]byte, error) {
	block, _ := pem.Decode(keyPEM)
	if block == nil {
		return nil, errors.New("reading a key: it is not PEM")
	}
	key, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	if err != nil {
		return nil, fmt.Errorf("reading a key: %w", err)
	}
	der, err := x509.CreateCertificateRequest(rand.Reader, &x509.CertificateRequest{Subject: pkix.Name{CommonName: commonName}}, key)
	if err != nil {
		return nil, fmt.Errorf("making a certificate request: %w", err)
	}
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: der}), nil
}

// RequestedKey returns the P-256 key of a PEM certificate request whose signature is right. The names
// that the request asks for are ignored: the issuer chooses them.
func RequestedKey(requestPEM []byte) (*ecdsa.PublicKey, error) {
	if len(requestPEM) > MaxRequestBytes {
		return nil, fmt.Errorf("the certificate request has %d bytes, and may have %d", len(requestPEM), MaxRequestBytes)
	}
	block, _ := pem.Decode(requestPEM)
	if block == nil {
		return nil, errors.New("the certificate request is not PEM")
	}
	request, err := x509.ParseCertificateRequest(block.Bytes)
	if err != nil {
		return nil, fmt.Errorf("reading the certificate request: %w", err)
	}
	key, ok := request.PublicKey.(*ecdsa.PublicKey)
	if !ok || key.Curve != elliptic.P256() {
		return nil, errors.New("the certificate request's key is not ECDSA P-256")
	}
	if err := request.CheckSignature(); err != nil {
		return nil, fmt.Errorf("checking the certificate request's signature: %w", err)
	}
	return key, nil
}

// Certify makes a PEM certificate for somebody else's key.
func (a *Authority) Certify(key crypto.PublicKey, s Subject, usages ...x509.ExtKeyUsage) ([]byte, error) {
	t, err := template(s, a.Validity, a)
	if err != nil {
		return nil, err
	}
	t.KeyUsage, t.ExtKeyUsage = x509.KeyUsageDigitalSignature, usages
	der, err := x509.CreateCertificate(rand.Reader, t, a.cert, key, a.key)
	if err != nil {
		return nil, fmt.Errorf("signing a certificate for %s: %w", s.CommonName, err)
	}
	return encodeCert(der), nil
}

// ParseCertificate reads the first certificate of certPEM.
func ParseCertificate(certPEM []byte) (*x509.Certificate, error) {
	block, _ := pem.Decode(certPEM)
	if block == nil {
		return nil, errors.New("reading a certificate: it is not PEM")
	}
	return x509.ParseCertificate(block.Bytes)
}

// Delegate makes the PEM certificate of an authority for somebody else's key. It lasts as long as a does, and
// may delegate in turn.
func (a *Authority) Delegate(key crypto.PublicKey, commonName string) ([]byte, error) {
	t, err := template(Subject{CommonName: commonName}, time.Until(a.Ends()), a)
	if err != nil {
		return nil, err
	}
	t.IsCA, t.BasicConstraintsValid, t.KeyUsage = true, true, x509.KeyUsageCertSign
	der, err := x509.CreateCertificate(rand.Reader, t, a.cert, key, a.key)
	if err != nil {
		return nil, fmt.Errorf("signing authority %s: %w", commonName, err)
	}
	return encodeCert(der), nil
}
