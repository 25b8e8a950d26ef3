// Package keyring decides which certificates a member of the built-in store accepts, beyond their chain to
// the store's CA. TLS cannot tell a present author's CA from a former one's, nor a cluster from the one that
// had its name before. The enrolments and revoked keys in the store itself can.
//
// A Keyring may be read from any goroutine once it is filled.
//
// Invariants:
//  1. A revoked key is refused under every name.
//  2. An enrolled key is accepted under its own name, whoever has issued the certificate.
//  3. Any other certificate must come directly from a present author's CA.
package keyring

import (
	"crypto/x509"
	"encoding/json"
	"time"

	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/pki"
)

// MemberName is the common name of the members' certificates.
const MemberName = "policy-store"

// Enrolment is the part of a value of schema.Credentials that matters here. All fields are PEM.
type Enrolment struct {
	Certificate       string `json:"certificate"`
	Previous          string `json:"previous"`
	MemberCertificate string `json:"memberCertificate"`
	Authority         string `json:"authority"`
}

// Keys returns the keys of the enrolment, each with the end of its last certificate.
func (e Enrolment) Keys() map[identity.KeyID]time.Time {
	out := map[identity.KeyID]time.Time{}
	for _, text := range []string{e.Certificate, e.Previous, e.MemberCertificate, e.Authority} {
		if cert, err := pki.ParseCertificate([]byte(text)); err == nil && cert.NotAfter.After(out[identity.KeyOf(cert)]) {
			out[identity.KeyOf(cert)] = cert.NotAfter
		}
	}
	return out
}

type holder struct {
	key  identity.KeyID
	name string
}

// Keyring is what a store holds about keys at one revision.
type Keyring struct {
	enrolled         map[holder]bool
	issuers, revoked map[identity.KeyID]bool
}

// New returns an empty Keyring, which accepts everything: a new member has read nothing yet.
func New() *Keyring {
	return &Keyring{enrolled: map[holder]bool{}, issuers: map[identity.KeyID]bool{}, revoked: map[identity.KeyID]bool{}}
}

// Enrol adds a cluster's value of schema.Credentials. One that cannot be read enrols nothing.
func (k *Keyring) Enrol(cluster string, value []byte) {
	var e Enrolment
	if json.Unmarshal(value, &e) != nil {
		return
	}
	for key := range (Enrolment{Certificate: e.Certificate, Previous: e.Previous}).Keys() {
		k.enrolled[holder{key, cluster}] = true
		if e.MemberCertificate != "" {
			k.enrolled[holder{key, MemberName}] = true
		}
	}
	for key := range (Enrolment{Authority: e.Authority}).Keys() {
		k.issuers[key] = true
	}
}

// Revoke adds a revoked key.
func (k *Keyring) Revoke(key identity.KeyID) { k.revoked[key] = true }

// Accepts judges a verified chain, from the leaf to the store's CA.
func (k *Keyring) Accepts(chain []*x509.Certificate) bool {
	if len(k.enrolled)+len(k.revoked) == 0 {
		return true
	}
	key, issuer, root := identity.KeyOf(chain[0]), identity.KeyOf(chain[min(1, len(chain)-1)]), identity.KeyOf(chain[len(chain)-1])
	switch {
	case k.revoked[key]:
		return false
	case k.enrolled[holder{key, chain[0].Subject.CommonName}]:
		return true
	}
	// The founder issues with the store's CA itself, also with a new one that it has not published yet.
	return !k.revoked[issuer] && (k.issuers[issuer] || issuer == root)
}
