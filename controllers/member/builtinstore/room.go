package builtinstore

import (
	"fmt"
	"slices"
	"strings"

	"github.com/causeway-mesh/causeway/federation/explain"
)

// RemovalObstacle says why the store would have no quorum without a cluster's member; "" if it would have one.
func (s Status) RemovalObstacle(plan explain.Removal) string {
	voters := s.Voters()
	rest := slices.DeleteFunc(slices.Clone(voters), func(m Member) bool { return string(m.Cluster) == plan.Cluster })
	if len(rest) == len(voters) || plan.Removed != nil || !plan.Current {
		return ""
	}
	if len(rest) == 0 {
		return fmt.Sprintf("%s runs the only member of the policy store: first run `causewayctl store grow`", plan.Cluster)
	}
	var away []string
	for _, m := range rest {
		if slices.Contains(plan.Members, explain.RemovalProgress{Name: string(m.Cluster), State: explain.RemovalAway}) {
			away = append(away, string(m.Cluster))
		}
	}
	if len(rest)-len(away) > len(rest)/2 {
		return ""
	}
	return fmt.Sprintf("without its member in %s the policy store would have no quorum, because %s cannot be reached: first bring that back, or remove it", plan.Cluster, strings.Join(away, ", "))
}
