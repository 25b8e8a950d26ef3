package export

import (
	"fmt"
	"strings"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/federation/decide/kept"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// sharingGaps finds inherited rules that admit nobody.
func sharingGaps(view *reconcile.View, published federation.Export, gaps *findings) {
	if inherited := view.Access.Inherited(published.Service, published.Audience); len(inherited) > 0 {
		if kept.IsIsolation(inherited[0].Policies) {
			gaps.add(api.ReasonPodsIsolated, "nobody may call the service: a NetworkPolicy isolates its pods in "+joined(access.Owners(inherited))+
				keptText(view, &published)+". Name the callers in an AccessPolicy, there or in this cluster")
		} else if _, complete := access.Combine(inherited); !complete {
			gaps.add(api.ReasonSharedRulesUnusable, fmt.Sprintf("nobody may call the service here: the rules of %s have not been read, or exceed %d KiB or %d rules in combination. "+
				"Give the exporters the same, shorter rules, or apply an AccessPolicy in this cluster", joined(access.Owners(inherited)), access.MaxSharedBytes>>10, access.MaxCombinedRules))
		}
	}
}

// keptText continues a sentence on an export's inherited rules with those that are kept; "" if none is.
func keptText(view *reconcile.View, published *federation.Export) string {
	if published.Audience == nil {
		return ""
	}
	names := view.Access.KeptAccess(published.Service, published.Audience.RulesOf)
	if len(names) == 0 {
		return ""
	}
	return fmt.Sprintf(", kept as %s (`causewayctl policy delete %[1]s` ends that)", names[0])
}

func joined(clusters []federation.ClusterName) string {
	names := make([]string, len(clusters))
	for i, c := range clusters {
		names[i] = string(c)
	}
	return strings.Join(names, ", ")
}
