package admin

import (
	"errors"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/policystore/internal/keyring"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
)

// Directory is what a built-in store holds about the certificates that open it.
type Directory struct {
	Credentials map[federation.ClusterName]Credentials
	// Revoked are the keys that the members refuse, each with the end of its last certificate.
	Revoked map[identity.KeyID]time.Time

	revisions map[federation.ClusterName]int64
}

// ErrChanged says that somebody else has written a cluster's credentials since they were read.
var ErrChanged = errors.New("another author has changed the certificates meanwhile")

// Keys returns the keys of the credentials, each with the end of its last certificate.
func (c Credentials) Keys() map[identity.KeyID]time.Time {
	return keyring.Enrolment{Certificate: c.Certificate, Previous: c.Previous, MemberCertificate: c.MemberCertificate, Authority: c.Authority}.Keys()
}
