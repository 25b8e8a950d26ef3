package rotation

import (
	"bytes"
	"crypto/x509"
	"encoding/asn1"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
)

// Origin says where a member first got a cluster's roots from. For an admitted cluster it is the ID of
// the admission's token, so that a name that is admitted again starts afresh.
type Origin string

// The other origins.
const (
	// Static roots are in the member's own settings, or of a shared trust domain. No update changes them.
	Static Origin = "static"
	// Invited roots came in the answer to the member's token.
	Invited Origin = "invited"
)

// Followed is the latest update of another cluster that a member has verified.
type Followed struct {
	Domain federation.TrustDomain `json:"domain"`
	Origin Origin                 `json:"origin"`
	Keys
	// Renewed are the certificates of the update that renew static roots, as PEM. They count only beside those roots.
	Renewed string `json:"renewed,omitempty"`
}

// Renewals returns those of offered that are a root of held, or the same root with other dates. Only the root's own key can
// have made such a certificate, so it does not matter who offers it.
func Renewals(held, offered []byte) []*x509.Certificate {
	roots := Certificates(held)
	return slices.DeleteFunc(Certificates(offered), func(c *x509.Certificate) bool {
		return !slices.ContainsFunc(roots, func(root *x509.Certificate) bool { return sameRoot(root, c) })
	})
}

func sameRoot(a, b *x509.Certificate) bool {
	return bytes.Equal(a.RawSubject, b.RawSubject) && bytes.Equal(a.RawSubjectPublicKeyInfo, b.RawSubjectPublicKeyInfo) &&
		a.MaxPathLen == b.MaxPathLen && slices.Equal(a.ExtKeyUsage, b.ExtKeyUsage) && bytes.Equal(nameConstraints(a), nameConstraints(b)) &&
		SelfSigned(a) && SelfSigned(b)
}

func nameConstraints(c *x509.Certificate) []byte {
	for _, e := range c.Extensions {
		if e.Id.Equal(asn1.ObjectIdentifier{2, 5, 29, 30}) {
			return e.Value
		}
	}
	return nil
}

// Follow returns f after the updates of a history. base is the bundle of f's origin. An update that
// cannot be verified is skipped: it is from before base, or forged.
func (f Followed) Follow(federationName string, cluster federation.ClusterName, base []byte, h History) Followed {
	signer := identity.ID{TrustDomain: f.Domain, Federation: federationName, Cluster: cluster, Role: identity.RoleOperator}
	for _, u := range h {
		// Stored state may have the number of an update to static roots, and not what it renews.
		if u.Sequence < f.Sequence || u.Sequence == f.Sequence && (f.Origin != Static || f.Renewed != "") {
			continue
		}
		bundle := slices.Concat(base, []byte("\n"), f.Marks(cluster))
		if f.Roots != "" {
			bundle = f.Bundle(cluster)
		}
		// A root that was renewed after its end has signed nothing under its old dates.
		renewed := Encode(Renewals(bundle, []byte(u.Roots))...)
		if u.Verify(signer, slices.Concat(bundle, renewed)) != nil {
			continue
		}
		if f.Keys = u.Keys; f.Origin == Static {
			f.Roots, f.Renewed = "", string(renewed)
		}
	}
	return f
}
