package rotation

import (
	"cmp"
	"crypto/x509"
	"slices"

	"github.com/causeway-mesh/causeway/federation/rotation"
)

// admittedRoots are the roots that the other members hold of this cluster, as PEM. A founder has no admission:
// they hold the root that it had when the first of them joined.
func (r *round) admittedRoots() string {
	recorded := r.status.value.AdmittedRoots
	if root := r.rootInUse(); root != nil && r.connected() && (recorded == "" || len(r.audience.Peers) == 0) {
		recorded = string(rotation.Encode(root))
	}
	return cmp.Or(r.updates.value.Own.Latest().Roots, r.view.Admissions[r.view.Self].Bundle, recorded)
}

// publishRenewedRoot tells the other members that this cluster's root has been renewed with its key, as cert-manager does.
// Their copy would expire otherwise.
func (r *round) publishRenewedRoot() error {
	root, admitted := r.rootInUse(), []byte(r.admittedRoots())
	if root == nil || !r.rotation.Phase.Ended() {
		return nil
	}
	same := rotation.Renewals(rotation.Encode(root), admitted)
	if len(same) == 0 || slices.ContainsFunc(same, func(c *x509.Certificate) bool { return !c.NotAfter.Before(root.NotAfter) }) {
		return nil
	}
	// The old certificate stays until it ends, for members whose clocks are behind.
	roots := slices.DeleteFunc(rotation.Certificates(admitted), func(c *x509.Certificate) bool { return r.now().After(c.NotAfter) })
	keys := r.updates.value.Own.Latest()
	if keys.Roots = string(rotation.Encode(append(roots, root)...)); len(keys.Roots) > rotation.MaxRootsBytes {
		keys.Roots = string(rotation.Encode(root))
	}
	_, err := r.publish(keys)
	return err
}
