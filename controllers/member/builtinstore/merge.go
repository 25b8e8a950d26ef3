package builtinstore

import (
	"crypto"
	"crypto/x509"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/pki"
)

// revokedPrefix and a key's ID make an entry of the enrolments, whose value says until when the key is revoked.
const revokedPrefix = "revoked."

// merge adds what the store has to the enrolments, and takes out what is revoked. Both only grow, and the newer
// certificate wins, so it does not matter which of the two is behind.
func (e *enrolments) merge(removed func(federation.ClusterName) bool) {
	for key, until := range e.published.Revoked {
		e.revoke(key, until)
	}
	for cluster, c := range e.published.Credentials {
		name := string(cluster)
		theirs, err := pki.ParseCertificate([]byte(c.Certificate))
		if err != nil || removed(cluster) || e.isRevoked(theirs) {
			continue
		}
		if ours, err := pki.ParseCertificate([]byte(e.Data[name+clientSuffix])); err == nil && !e.isRevoked(ours) && ours.NotBefore.After(theirs.NotBefore) {
			continue
		}
		for suffix, text := range map[string]string{clientSuffix: c.Certificate, previousSuffix: c.Previous, memberSuffix: c.MemberCertificate, caSuffix: c.Authority} {
			if e.Data[name+suffix] = text; text == "" {
				delete(e.Data, name+suffix)
			}
		}
	}
	for _, cluster := range e.clusters() {
		if cert, err := pki.ParseCertificate([]byte(e.Data[string(cluster)+clientSuffix])); err == nil && e.isRevoked(cert) {
			e.drop(cluster)
		}
	}
}

func (e *enrolments) revoke(key identity.KeyID, until time.Time) {
	entry := revokedPrefix + string(key)
	e.Data[entry] = max(e.Data[entry], until.UTC().Format(time.RFC3339))
}

func (e *enrolments) isRevoked(cert *x509.Certificate) bool {
	return e.Data[revokedPrefix+string(identity.KeyOf(cert))] != ""
}

func (e *enrolments) isRevokedKey(key crypto.PublicKey) bool {
	der, err := x509.MarshalPKIXPublicKey(key)
	return err == nil && e.isRevoked(&x509.Certificate{RawSubjectPublicKeyInfo: der})
}

// drop deletes a cluster's certificates. The next merge brings them back, unless their key is revoked.
func (e *enrolments) drop(cluster federation.ClusterName) {
	for _, suffix := range suffixes() {
		delete(e.Data, string(cluster)+suffix)
	}
}
