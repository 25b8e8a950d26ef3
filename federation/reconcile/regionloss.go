package reconcile

import (
	"fmt"
	"slices"
	"strings"

	"github.com/causeway-mesh/causeway/federation"
)

// authorsWarning says what the loss of a region would cost, if all registered authors are in it and
// other members are not. Otherwise it is empty.
func (v *View) authorsWarning() string {
	var authors []string
	var region federation.Region
	for _, m := range v.Members {
		if !slices.Contains(v.Authors, m.Name) {
			continue
		}
		if len(authors) > 0 && m.Region != region {
			return ""
		}
		authors, region = append(authors, string(m.Name)), m.Region
	}
	if len(authors) == 0 || !slices.ContainsFunc(v.Members, func(m MemberView) bool { return m.Region != region }) {
		return ""
	}
	return fmt.Sprintf("all authors (%s) are in region %s. Without it, traffic would still flow and fail over, but no policy, drain or active cluster could change, and no cluster could join or be removed. "+
		"Run `causewayctl store grow` for three voters and three authors; with an etcd of your own, run `causewayctl authors add NAME` for a cluster in another region",
		strings.Join(authors, ", "), region)
}
