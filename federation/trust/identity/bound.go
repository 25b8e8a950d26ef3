package identity

import (
	"crypto/x509"
	"fmt"
	"slices"
	"strings"

	"github.com/causeway-mesh/causeway/federation"
)

// boundUnitPrefix begins an organizational unit that binds a CA to a cluster. X.509's name constraints cannot do that,
// because they cover only the host of a URI, which is the trust domain.
const boundUnitPrefix = "causeway-cluster:"

// BoundUnit returns the organizational unit which, in a CA's subject, lets that CA sign only for one cluster.
func BoundUnit(cluster federation.ClusterName) string { return boundUnitPrefix + string(cluster) }

// CheckBinding fails if a CA among certs is bound to clusters, and cluster is none of them.
func CheckBinding(cluster federation.ClusterName, certs []*x509.Certificate) error {
	for _, c := range certs {
		units := c.Subject.OrganizationalUnit
		i := slices.IndexFunc(units, func(unit string) bool { return strings.HasPrefix(unit, boundUnitPrefix) })
		if c.IsCA && i >= 0 && !slices.Contains(units, BoundUnit(cluster)) {
			return fmt.Errorf("the CA %q may sign only for cluster %q, not for %q", c.Subject.CommonName, strings.TrimPrefix(units[i], boundUnitPrefix), cluster)
		}
	}
	return nil
}

// checkSigners refuses a verified chain for a cluster if one of its CAs is bound to another, or one of its keys is retired.
func (m *material) checkSigners(cluster federation.ClusterName, chain []*x509.Certificate) error {
	err := CheckBinding(cluster, chain)
	for _, anchor := range m.authorities(chain[0]) { // a bundle may hold an intermediate, which the chain then leaves out
		if bound := CheckBinding(cluster, []*x509.Certificate{anchor}); bound != nil && Signs(anchor, chain) {
			err = bound
		}
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrUntrusted, err)
	}
	return m.checkRetired(chain)
}

// namedAfter returns the cluster in the common name of an intermediate from `causewayctl certs`, which may lack a BoundUnit.
func namedAfter(c *x509.Certificate) (cluster federation.ClusterName, ok bool) {
	name, ok := strings.CutSuffix(c.Subject.CommonName, " intermediate")
	return federation.ClusterName(name), ok && c.IsCA
}
