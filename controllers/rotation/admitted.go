package rotation

import (
	"cmp"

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
