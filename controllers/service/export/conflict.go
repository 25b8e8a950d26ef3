package export

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/condition"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// conflictRule is one property that all exports of a service must agree on (KEP-1645).
type conflictRule struct {
	reason mcs.ServiceExportConditionReason
	field  string
	// value is the property as a message shows it; empty where an export does not state it.
	value func(*federation.Export) string
	// outcome says what imports have; %q is the cluster of the oldest export.
	outcome string
}

const oldestCounts = "imports follow %q, whose export is the oldest"

var conflictRules = []conflictRule{
	{mcs.ServiceExportReasonTypeConflict, "type", kind, oldestCounts + ", and exports of the other type get no traffic"},
	{
		mcs.ServiceExportReasonPortConflict, "ports", func(x *federation.Export) string { return portText(x.AllPorts()) },
		"imports have the ports of all exports, and where a name or number clashes the older export counts (the oldest is in %q)",
	},
	{mcs.ServiceExportReasonSessionAffinityConflict, "sessionAffinity", property(func(p *federation.ServiceProperties) string {
		if p.SessionAffinity {
			return "ClientIP"
		}
		return "None"
	}), oldestCounts},
	{mcs.ServiceExportReasonSessionAffinityConfigConflict, "sessionAffinityConfig", property(func(p *federation.ServiceProperties) string {
		if !p.SessionAffinity {
			return ""
		}
		return fmt.Sprintf("%d s", p.AffinitySeconds)
	}), oldestCounts},
	{mcs.ServiceExportReasonInternalTrafficPolicyConflict, "internalTrafficPolicy", property(func(p *federation.ServiceProperties) string {
		return cmp.Or(p.InternalTrafficPolicy, "Cluster")
	}), oldestCounts},
	{mcs.ServiceExportReasonTrafficDistributionConflict, "trafficDistribution", property(func(p *federation.ServiceProperties) string {
		return cmp.Or(p.TrafficDistribution, "unset")
	}), oldestCounts},
	{mcs.ServiceExportReasonIPFamilyConflict, "ipFamilies", property(func(p *federation.ServiceProperties) string {
		return fmt.Sprint(slices.Sorted(slices.Values(p.IPFamilies)))
	}), "gateways reach the pods of every family, but on a flat pod network a client reaches only those of its own (the oldest export is in %q)"},
	{mcs.ServiceExportReasonLabelsConflict, "exportedLabels", property(func(p *federation.ServiceProperties) string { return mapText(p.Labels) }), oldestCounts},
	{mcs.ServiceExportReasonAnnotationsConflict, "exportedAnnotations", property(func(p *federation.ServiceProperties) string { return mapText(p.Annotations) }), oldestCounts},
}

// conflicts compares an export with those of the other clusters. Every export of a service with a
// conflict has the condition, the oldest too.
func conflicts(list *[]metav1.Condition, view *reconcile.View, mine federation.Export, generation int64) {
	exports := slices.DeleteFunc(slices.Clone(view.Exports[mine.Service]), func(x federation.Export) bool { return x.Cluster == mine.Cluster })
	exports = append(exports, mine) // the view may not have it yet
	slices.SortStableFunc(exports, func(a, b federation.Export) int { return cmp.Compare(a.Order, b.Order) })
	var found findings
	for _, rule := range conflictRules {
		if message := rule.check(exports, &mine); message != "" {
			found.add(string(rule.reason), message)
		}
	}
	found.add(api.ReasonResidencyConflict, closedByResidency(view, exports, &mine)...)
	if len(found.reasons) == 0 {
		condition.False(list, conflict, string(mcs.ServiceExportReasonNoConflicts), "no other export conflicts with this one", generation)
		return
	}
	condition.True(list, conflict, found.reason(), found.message(), generation)
}

// closedByResidency describes the first other export that our residency shuts out, and the first whose residency shuts ours out.
func closedByResidency(view *reconcile.View, exports []federation.Export, mine *federation.Export) (messages []string) {
	forbids := func(by, of *federation.Export) bool {
		at, attested := view.Locations[of.Cluster]
		_, allowed := by.Residency.Permits(at, attested)
		return by.Cluster != of.Cluster && !allowed
	}
	if i := slices.IndexFunc(exports, func(x federation.Export) bool { return forbids(mine, &x) }); i >= 0 {
		messages = append(messages, fmt.Sprintf("residency: this export's rule forbids cluster %q, whose export gets no calls", exports[i].Cluster))
	}
	if i := slices.IndexFunc(exports, func(x federation.Export) bool { return forbids(&x, mine) }); i >= 0 {
		messages = append(messages, fmt.Sprintf("residency: the rule of the export in cluster %q forbids this cluster, so this export gets no calls", exports[i].Cluster))
	}
	return messages
}

// check describes the first export that differs from ours; empty if none does.
func (r conflictRule) check(exports []federation.Export, mine *federation.Export) string {
	if len(exports) < 2 {
		return ""
	}
	ours := r.value(mine)
	var oldest federation.ClusterName
	for i := range exports {
		theirs := r.value(&exports[i])
		if ours == "" || theirs == "" {
			continue
		}
		if oldest = cmp.Or(oldest, exports[i].Cluster); theirs != ours {
			return fmt.Sprintf("%s: %.200s here, %.200s in cluster %q; ", r.field, ours, theirs, exports[i].Cluster) + fmt.Sprintf(r.outcome, oldest)
		}
	}
	return ""
}

func property(value func(*federation.ServiceProperties) string) func(*federation.Export) string {
	return func(x *federation.Export) string {
		if x.Properties == nil {
			return ""
		}
		return value(x.Properties)
	}
}

func kind(x *federation.Export) string {
	if x.Headless {
		return "headless"
	}
	return "with a cluster IP"
}

func portText(ports []federation.ExportedPort) string {
	var out []string
	for _, p := range ports {
		text := strconv.Itoa(int(p.Port))
		if p.Protocol != federation.TCP {
			text += "/" + string(p.Protocol)
		}
		if p.Name != "" {
			text = p.Name + "=" + text
		}
		if p.AppProtocol != "" {
			text += " (" + strings.ToLower(p.AppProtocol) + ")" // letter case is no conflict
		}
		out = append(out, text)
	}
	return "[" + strings.Join(out, ", ") + "]"
}

func mapText(m map[string]string) string {
	var out []string
	for _, key := range slices.Sorted(maps.Keys(m)) {
		out = append(out, key+"="+strconv.Quote(m[key]))
	}
	return "{" + strings.Join(out, ", ") + "}"
}
