package builtinstore

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/identity"
	"github.com/causeway-mesh/causeway/federation/pki"
	"github.com/causeway-mesh/causeway/federation/policystore/admin"
	"github.com/causeway-mesh/causeway/federation/rotation"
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

// rekey enrols a cluster for the key that its registration asks for. Only that cluster can have
// written and signed the request. One that cannot be used is ignored, and the old key stays.
func (r *round) rekey(e *enrolments, cluster federation.ClusterName) error {
	s, _ := rotation.ParseStatement(r.registered[cluster].Trust)
	// A store that was restored may have a request from before the last rotation.
	if key, err := pki.RequestedKey([]byte(s.StoreRequest)); err == nil && !e.isRevokedKey(key) {
		return e.enrol(cluster, key)
	}
	return nil
}

// revokeOldKeys ends the keys that clusters have replaced: oldKeyGrace after the rotation, or when the next begins.
func (r *round) revokeOldKeys(e *enrolments) {
	for cluster, registered := range r.registered {
		entry := string(cluster) + previousSuffix
		old, err := pki.ParseCertificate([]byte(e.Data[entry]))
		have := rotation.Certificates([]byte(e.Data[string(cluster)+clientSuffix]))
		if err != nil || len(have) == 0 {
			continue
		}
		s, _ := rotation.ParseStatement(registered.Trust)
		due := e.now.Sub(have[0].NotBefore) > oldKeyGrace
		if key, err := pki.RequestedKey([]byte(s.StoreRequest)); err == nil {
			due = e.certifies(string(cluster)+clientSuffix, key) == nil && e.certifies(entry, key) == nil
		}
		if due {
			e.revoke(identity.KeyOf(old), old.NotAfter)
			delete(e.Data, entry)
		}
	}
}

// adopt returns the CAs and the key that go with what the founder has published.
func (r *round) adopt(ctx context.Context, issued admin.Credentials) (keyPair, error) {
	p := keyPair{ca: r.pair.ca, cert: []byte(issued.Certificate), key: r.pair.key}
	if _, err := tls.X509KeyPair(p.cert, p.key); err != nil {
		if next, err := r.keyPair(ctx, SecretNextKey); err == nil {
			p.key = next.key
		}
	}
	if issued.CA == "" || bytes.Equal([]byte(issued.CA), p.ca) {
		return p, nil
	}
	p.ca = []byte(issued.CA)
	// A store that was restored from a backup may publish CAs that its members have left behind.
	have, offered := rotation.Certificates(r.pair.cert), rotation.Certificates(p.cert)
	cas := rotation.Certificates(p.ca)
	common := slices.IndexFunc(cas, func(c *x509.Certificate) bool {
		return Status{CA: fingerprint(rotation.Encode(c))}.Describes(r.pair.ca)
	})
	if common < 0 || len(have) == 0 || len(offered) == 0 || offered[0].NotBefore.Before(have[0].NotBefore) {
		return p, errors.New("the CAs that the founder has published do not follow from those in use")
	}
	// The status must describe the Secret both before and after it is written.
	r.status.CA = fingerprint(rotation.Encode(cas[common]))
	return p, r.ensureConfigMap(ctx, ConfigMapStatus, r.owner, r.status.data())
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
