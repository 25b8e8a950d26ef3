package reconcile

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// agreement has digests of the authors and locations that this cluster goes by. Members publish theirs with
// their presence, so each can tell who enforces something else.
type agreement struct {
	spec               *Spec
	members            map[federation.ClusterName]federation.Member
	authors, locations string
}

func (a *agreement) update(r *round) {
	if a.spec == r.Spec && federation.SameMap(a.members, r.stored.Members) {
		return
	}
	authors := slices.DeleteFunc(sortedSet(r.Spec.Authors), func(c federation.ClusterName) bool { _, removed := r.stored.Removed[c]; return removed })
	// fmt prints a map in the order of its keys.
	*a = agreement{r.Spec, r.stored.Members, digest(fmt.Sprint(authors)), digest(fmt.Sprint(r.Spec.attested(r.stored.Members)))}
}

func digest(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:8])
}

// disagreements are the members whose digests are not this cluster's, by name.
func (a *agreement) disagreements(r *round) (out []explain.Disagreement) {
	for c, p := range r.stored.Presence {
		d := explain.Disagreement{Cluster: string(c), Authors: p.Authors != a.authors, Locations: p.Locations != a.locations}
		if c != r.self && p.Authors != "" && (d.Authors || d.Locations) {
			out = append(out, d)
		}
	}
	slices.SortFunc(out, func(a, b explain.Disagreement) int { return cmp.Compare(a.Cluster, b.Cluster) })
	return out
}
