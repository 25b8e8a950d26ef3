package builtinstore

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"strings"
	"time"

	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/rotation"
)

const (
	// SecretNextKey holds the key for which a cluster has asked the founder for a certificate.
	SecretNextKey = Name + "-next"
	// KeyRotation is the key, in the founder's Secrets, of the CAs to trust while the store's CA is replaced.
	KeyRotation = rotation.StoreCAsFile

	probeTimeout = 3 * time.Second
	// oldKeyGrace lets the kubelet bring a new key to the cluster's member and gateways.
	oldKeyGrace = 15 * time.Minute
)

// TrustedCAs returns the CAs by which the holder of a Secret's data verifies the store.
func TrustedCAs(data map[string][]byte) []byte {
	if both := data[KeyRotation]; len(both) > 0 {
		return both
	}
	return data[keyCA]
}

// Sync runs a round now. Rotations call it, so as not to wait for the next one.
func (s *Store) Sync(ctx context.Context) {
	if _, err := s.Reconcile(ctx, ctrl.Request{}); err != nil {
		log.FromContext(ctx).Info("the built-in policy store cannot be looked at", "error", err.Error())
	}
}

// MemberTLS is what a member of the store shows in a handshake.
type MemberTLS struct {
	Certificate *x509.Certificate
	// Last ends the chain that Certificate begins. The store's CA has signed it, or it is that CA.
	Last *x509.Certificate
	// TrustedCAs is the number of CAs that it accepts clients of. Their names may be the same.
	TrustedCAs int
}

// ProbeMember makes a handshake with this cluster's own member; hosts is false if it runs none. The
// member's Secret does not say what the process has loaded.
func (s *Store) ProbeMember(ctx context.Context, federationName string) (m MemberTLS, hosts bool, err error) {
	cfg, err := ReadConfig(ctx, s.reader, s.namespace)
	if err != nil || cfg.Role == "" || cfg.memberless {
		return m, false, err
	}
	pair, err := s.keyPair(ctx, SecretClient)
	if err != nil {
		return m, true, err
	}
	trust, err := pair.tls(federation.StoreServerName(federationName))
	if err != nil {
		return m, true, err
	}
	trust.GetClientCertificate = func(request *tls.CertificateRequestInfo) (*tls.Certificate, error) {
		m.TrustedCAs = len(request.AcceptableCAs)
		return &trust.Certificates[0], nil
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	conn, err := (&tls.Dialer{Config: trust}).DialContext(ctx, "tcp", strings.TrimPrefix(cfg.Endpoint, "https://"))
	if err != nil {
		return m, true, fmt.Errorf("connecting to this cluster's member of the store: %w", err)
	}
	chain := conn.(*tls.Conn).ConnectionState().PeerCertificates
	m.Certificate, m.Last = chain[0], chain[len(chain)-1]
	_ = conn.Close()
	return m, true, nil
}
