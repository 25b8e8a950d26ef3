package export

import (
	"fmt"
	"strings"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// sharingGaps finds inherited rules that cannot be applied.
func sharingGaps(view *reconcile.View, published federation.Export, gaps *findings) {
	if inherited := view.Access.Inherited(published.Service, published.Audience); len(inherited) > 0 {
		if _, complete := access.Combine(inherited); !complete {
			gaps.add(api.ReasonSharedRulesUnusable, fmt.Sprintf("nobody may call the service here: the rules of %s have not been read, or exceed %d KiB or %d rules in combination. "+
				"Give the exporters the same, shorter rules, or apply an AccessPolicy in this cluster", joined(access.Owners(inherited)), access.MaxSharedBytes>>10, access.MaxCombinedRules))
		}
	}
}

func joined(clusters []federation.ClusterName) string {
	names := make([]string, len(clusters))
	for i, c := range clusters {
		names[i] = string(c)
	}
	return strings.Join(names, ", ")
}
