package rotation

import (
	"crypto/x509"
	"maps"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
)

// WarnAt is the part of a certificate's life from which it is reported. What renews itself does so earlier.
const WarnAt = 0.8

// StoreMember is the role of the certificate of this cluster's member of the built-in store. The other
// roles are the kinds of rotations.
const StoreMember Kind = "store-member"

// Certificate is one that a cluster depends on.
type Certificate struct {
	Role Kind `json:"role"`
	// Name is the trust domain of a root, and else the common name.
	Name      string         `json:"name"`
	Key       identity.KeyID `json:"key"`
	NotBefore time.Time      `json:"notBefore"`
	NotAfter  time.Time      `json:"notAfter"`
}

// Used is the part of its life that has passed: above 1 once it has expired.
func (c Certificate) Used(now time.Time) float64 {
	return now.Sub(c.NotBefore).Seconds() / max(c.NotAfter.Sub(c.NotBefore).Seconds(), 1)
}

// Expiring reports whether somebody has to act. The leaf is exempt until it has expired:
// spec.identity.renewBefore says when cert-manager renews it, and IdentityReady whether it does.
func (c Certificate) Expiring(now time.Time) bool {
	return c.Role != Leaf && c.Used(now) >= WarnAt || !now.Before(c.NotAfter)
}

// Remedy says how the certificate is replaced.
func (c Certificate) Remedy() string {
	switch c.Role {
	case Root:
		return "run `causewayctl trust rotate root` in the clusters of that trust domain"
	case StoreCA:
		return "run `causewayctl trust rotate store-ca` in the founder, or replace the CA of your own etcd"
	case StoreClient, StoreMember:
		return "check that the founder's operator and cert-manager run, or issue a new one for your own etcd"
	}
	return "run `causewayctl trust rotate " + string(c.Role) + "`"
}

// Inventory lists the certificates that an operator depends on. Of each bundle that is one root.
func Inventory(in explain.Certificates) []Certificate {
	var out []Certificate
	add := func(role Kind, name string, c *x509.Certificate) {
		out = append(out, Certificate{role, name, identity.KeyOf(c), c.NotBefore.UTC(), c.NotAfter.UTC()})
	}
	chain := ParseDER(in.Identity)
	for i, c := range chain {
		if i == 0 {
			add(Leaf, "operator", c)
		} else if !SelfSigned(c) {
			add(Intermediate, c.Subject.CommonName, c)
		}
	}
	for _, domain := range slices.Sorted(maps.Keys(in.Roots)) {
		if root := RootOf(chain, ParseDER(in.Roots[domain])); root != nil {
			add(Root, domain, root)
		}
	}
	client, member := ParseDER(in.StoreClient), ParseDER(in.StoreMember)
	if len(client) > 0 {
		add(StoreClient, client[0].Subject.CommonName, client[0])
	}
	if len(member) > 0 {
		add(StoreMember, member[0].Subject.CommonName, member[0])
	}
	if root := RootOf(client, ParseDER(in.StoreRoots)); root != nil {
		add(StoreCA, root.Subject.CommonName, root)
	}
	return out
}

// SelfSigned reports whether a certificate is a root.
func SelfSigned(c *x509.Certificate) bool { return c.CheckSignatureFrom(c) == nil }

// RootOf returns the root that trust depends on: the last to expire of those that have signed the
// chain, or else of all; nil of none. While roots are replaced, a bundle also holds one that no longer matters.
func RootOf(chain, roots []*x509.Certificate) *x509.Certificate {
	if len(roots) > 1 {
		if signers := slices.DeleteFunc(slices.Clone(roots), func(root *x509.Certificate) bool { return !identity.Signs(root, chain) }); len(signers) > 0 {
			roots = signers
		}
	}
	if len(roots) == 0 {
		return nil
	}
	return slices.MaxFunc(roots, func(a, b *x509.Certificate) int { return a.NotAfter.Compare(b.NotAfter) })
}

// ParseDER drops what is no certificate.
func ParseDER(ders [][]byte) []*x509.Certificate {
	var out []*x509.Certificate
	for _, der := range ders {
		if c, err := x509.ParseCertificate(der); err == nil {
			out = append(out, c)
		}
	}
	return out
}
