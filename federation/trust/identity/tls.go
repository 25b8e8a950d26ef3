package identity

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/spiffe/go-spiffe/v2/svid/x509svid"
)

// ErrUntrusted is wrapped by a handshake error when the peer's certificate does
// not chain to the bundle of the trust domain it claims.
var ErrUntrusted = errors.New("certificate is not trusted")

// maxChain is how many of a peer's certificates are looked at: its own, and three between it and
// its authority. Go tries up to 100 signatures on a chain whose certificates all have one name, which
// is what a stranger would send.
const maxChain = 4

// ErrNoIdentity is returned to a handshake while there is no key pair yet.
var ErrNoIdentity = errors.New("no certificate has been issued to us yet")

// ServerConfig is for listeners: TLS 1.3 only, a client certificate is always
// asked for and verified, then auth decides.
func (s *Source) ServerConfig(auth Authorizer, alpn ...string) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13,
		ClientAuth: tls.RequireAnyClientCert,
		NextProtos: alpn,
		GetCertificate: func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
			return s.certificate()
		},
		VerifyConnection:       s.verifier(auth),
		SessionTicketsDisabled: true,
	}
}

// ClientConfig is for dialling. The server's name selects where a gateway sends
// the stream and proves nothing; VerifyConnection with auth does.
func (s *Source) ClientConfig(auth Authorizer, serverName string, alpn ...string) *tls.Config {
	return &tls.Config{
		MinVersion: tls.VersionTLS13,
		ServerName: serverName,
		NextProtos: alpn,
		GetClientCertificate: func(*tls.CertificateRequestInfo) (*tls.Certificate, error) {
			return s.certificate()
		},
		// The standard library would verify the host name against the SAN; SPIFFE IDs
		// are verified below instead, for every connection.
		InsecureSkipVerify: true, //nolint:gosec // replaced by VerifyConnection
		VerifyConnection:   s.verifier(auth),
	}
}

// PeerID returns the identity at the other end of a connection that one of our
// configs has verified. It does not verify by itself.
func PeerID(cs tls.ConnectionState) (ID, error) {
	if len(cs.PeerCertificates) == 0 {
		return ID{}, errors.New("peer presented no certificate")
	}
	return leafID(cs.PeerCertificates[0])
}

// Verify says whom a connection proves as of now, by the bundles in force and the clock. For
// connections that outlive a handshake; an error wraps ErrUntrusted.
func (s *Source) Verify(cs tls.ConnectionState) (ID, error) {
	if len(cs.PeerCertificates) == 0 {
		return ID{}, fmt.Errorf("%w: peer presented none", ErrUntrusted)
	}
	m := s.current.Load()
	id, err := m.proofs.of(cs.PeerCertificates[:min(len(cs.PeerCertificates), maxChain)], time.Now(), m.verify)
	if err == nil {
		err = s.lapses(cs.PeerCertificates[0], id)
	}
	return id, err
}

// Certificate is our key pair, for signing what travels without a connection;
// ErrNoIdentity until there is one. Nobody may change it.
func (s *Source) Certificate() (*tls.Certificate, error) { return s.certificate() }

func (s *Source) certificate() (*tls.Certificate, error) {
	if c := s.current.Load().cert; c != nil {
		return c, nil
	}
	return nil, ErrNoIdentity
}

func (s *Source) verifier(auth Authorizer) func(tls.ConnectionState) error {
	return func(cs tls.ConnectionState) error {
		id, err := s.Verify(cs)
		if err != nil {
			return err
		}
		return auth(id)
	}
}

func (m *material) verify(chain []*x509.Certificate) (proof, error) {
	now := time.Now()
	sid, verified, err := x509svid.Verify(chain, m.bundles, x509svid.WithTime(now))
	if at := m.asOf(chain, now); err != nil && at.After(now) {
		sid, verified, err = x509svid.Verify(chain, m.bundles, x509svid.WithTime(at))
	}
	if err != nil {
		return proof{}, fmt.Errorf("%w: %w", ErrUntrusted, err)
	}
	id, err := fromSPIFFE(sid)
	if err == nil {
		err = m.checkExclusive(id)
	}
	if err == nil {
		err = m.checkSigners(id.Cluster, chain)
	}
	return proof{id: id, until: firstExpiry(verified)}, err
}

// leeway is how far a peer's clock may be ahead of ours: what was just issued there, which happens
// every day, is not valid yet by ours. At the other end nothing is forgiven:
// certificates are renewed long before they run out.
const leeway = 5 * time.Minute

// asOf is the moment at which a chain is judged that is not valid now: when the last of it and of
// the authorities that it may lead to becomes valid, if that is within leeway, else now.
func (m *material) asOf(chain []*x509.Certificate, now time.Time) time.Time {
	at := now
	for _, c := range slices.Concat(chain, m.authorities(chain[0])) {
		if c.NotBefore.After(at) && !c.NotBefore.After(now.Add(leeway)) {
			at = c.NotBefore
		}
	}
	return at
}

// authorities are those of the trust domain that a leaf names.
func (m *material) authorities(leaf *x509.Certificate) []*x509.Certificate {
	sid, err := x509svid.IDFromCert(leaf)
	if err != nil {
		return nil
	}
	bundle, err := m.bundles.GetX509BundleForTrustDomain(sid.TrustDomain())
	if err != nil {
		return nil
	}
	return bundle.X509Authorities()
}
