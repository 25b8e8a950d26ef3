package check

import (
	"crypto/x509"
	"slices"

	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/causeway-mesh/causeway/federation/trust/rotation"
)

// Root is what the other members trust of this cluster, and what will sign its next certificates.
type Root struct {
	// Admitted is empty if the operator has recorded none.
	Admitted []*x509.Certificate
	// Secret is that of the cluster's CA Issuer, and Issuing its certificates. Both are empty for another
	// kind of issuer, and if the Secret cannot be read.
	Secret  string
	Issuing []*x509.Certificate
}

// covers reports whether a chain leads to an admitted root. A root that was renewed with its key does.
func (r Root) covers(chain []*x509.Certificate) bool {
	return slices.ContainsFunc(chain, func(c *x509.Certificate) bool {
		return slices.ContainsFunc(r.Admitted, func(root *x509.Certificate) bool { return c.Equal(root) || c.CheckSignatureFrom(root) == nil })
	})
}

func checkAdmittedRoot(j judge) []Result {
	const fix = "Put the admitted root and its key back from a backup, or let the cluster join again: docs/reference/guards.md#a-lost-root"
	r, inUse := j.Root.Value, rotation.ParseDER(j.InUse.Value.Identity)
	switch {
	case !j.usesAdmissions() || apierrors.IsForbidden(j.Root.Err): // a role that sufficed for `check` must keep its exit code
		return nil
	case j.Root.Err != nil:
		return []Result{ownRoot.unread(j.Root.Err)}
	case len(r.Admitted) == 0 || len(r.Issuing)+len(inUse) == 0:
		return nil
	case len(inUse) > 0 && !r.covers(inUse):
		return []Result{ownRoot.fail("the operator's certificate is not under the root that this cluster was admitted with, so other members refuse it").fix(fix)}
	case len(r.Issuing) == 0:
		return []Result{ownRoot.ok("the operator's certificate is under the admitted root; the issuer's CA was not read")}
	case !r.covers(r.Issuing):
		return []Result{ownRoot.fail("Secret %s holds another root than this cluster was admitted with, so the next renewal cuts it off", r.Secret).fix(fix)}
	}
	return []Result{ownRoot.ok("Secret %s holds the CA that other members trust", r.Secret)}
}
