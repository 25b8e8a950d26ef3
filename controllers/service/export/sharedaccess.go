package export

import (
	"fmt"
	"strings"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// sharingGaps finds the exporters with which rules cannot be shared, and inherited rules that cannot be applied.
func sharingGaps(view *reconcile.View, published federation.Export, gaps *findings) {
	name := published.Service
	if inherited := view.Access.Inherited(name, published.Audience); len(inherited) > 0 {
		if _, complete := access.Combine(inherited); !complete {
			gaps.add(api.ReasonSharedRulesUnusable, fmt.Sprintf("nobody may call the service here: the rules of %s have not been read, or exceed %d KiB or %d rules in combination. "+
				"Give the exporters the same, shorter rules, or apply an AccessPolicy in this cluster", joined(access.Owners(inherited)), access.MaxSharedBytes>>10, access.MaxCombinedRules))
		}
	}
	for _, m := range view.Members {
		if m.Level >= federation.LevelSharedAccess || m.Name == view.Self {
			continue
		}
		for _, theirs := range view.Exports[name] {
			switch {
			case theirs.Cluster != m.Name || theirs.Audience.SharesRules():
			case published.Audience.SharesRules() && !theirs.Audience.IsGuarded():
				gaps.add(api.ReasonMemberOutdated, fmt.Sprintf("%s still runs 0.9.0, and serves the callers that this cluster refuses: upgrade it, or apply the AccessPolicy there", m.Name))
			case !published.Audience.IsGuarded() && theirs.Audience.Narrows():
				gaps.add(api.ReasonMemberOutdated, fmt.Sprintf("%s still runs 0.9.0, so its access rules do not apply here: upgrade it, or apply its AccessPolicy in this cluster", m.Name))
			}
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
