package export

import (
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/condition"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// audience is who may call an export; have is the export in the store, if any. While that is unknown, a
// published export keeps its audience, and ok is false for a new one: importers would take it as open.
func audience(view *reconcile.View, name federation.ServiceName, have *federation.Export) (_ *federation.Audience, ok bool) {
	if have == nil {
		return view.Access.Audience(name, nil)
	}
	if next, known := view.Access.Audience(name, have.Audience); known {
		return next, true
	}
	return have.Audience, true
}

// tellAccess sets the condition AccessEnforced of a published export, or removes it if there are no rules.
func tellAccess(view *reconcile.View, export *mcs.ServiceExport, published federation.Export) {
	if view.Access.Pending {
		return
	}
	list, generation := &export.Status.Conditions, export.Generation
	rules := view.Access.Rules(published.Service, published.Audience)
	if rules == nil {
		meta.RemoveStatusCondition(list, api.ConditionAccessEnforced)
		return
	}
	var enforced, refused []string
	for _, p := range view.Access.Policies(published.Service) {
		if !p.Audit {
			enforced = append(enforced, p.Name)
		}
		if p.Refused {
			refused = append(refused, p.Name)
		}
	}

	var gaps findings
	if why := view.Access.Unreadable; why != "" {
		gaps.add(api.ReasonPoliciesUnreadable, "nobody may call the service, because its rules are unknown: "+why)
	}
	if len(refused) > 0 {
		gaps.add(api.ReasonPolicyRefused, "the latest spec of AccessPolicy "+strings.Join(refused, ", ")+" is not accepted: its condition Accepted says what is in force")
	}
	if !rules.Restricts() {
		gaps.add(api.ReasonAuditOnly, "everybody may call the service: its policies are in mode Audit, and only report what they would refuse")
	}
	if published.Headless && view.FlatPodNetwork && rules.Guarded() {
		gaps.add(api.ReasonFlatPodNetwork, "imports lead through the gateways, but with podNetwork Flat a client that knows a pod's address can bypass them: "+
			"admit only the gateways to the pods with a NetworkPolicy")
	}
	if rules.CallerHeader() && export.Annotations[api.AnnotationHTTP] == api.HTTPPassthrough {
		gaps.add(api.ReasonCallerHeaderUnsupported, "clients can forge the caller header, because the gateways do not read this export's requests: remove its annotation "+api.AnnotationHTTP)
	}
	switch {
	case len(gaps.reasons) > 0:
		condition.False(list, api.ConditionAccessEnforced, gaps.reason(), gaps.message(), generation)
	case len(enforced) == 0:
		condition.True(list, api.ConditionAccessEnforced, api.ReasonDefaultDeny,
			"nobody may call the service: spec.access.default of the MeshFederation is Deny, and no AccessPolicy in mode Enforce selects it", generation)
	default:
		condition.True(list, api.ConditionAccessEnforced, api.ReasonEnforced,
			"the gateways enforce AccessPolicy "+strings.Join(enforced, ", ")+"; "+audienceText(view, published.Audience), generation)
	}
}

// audienceText names the importers, and says so if this cluster is not one: that is easily overlooked.
func audienceText(view *reconcile.View, a *federation.Audience) string {
	if a == nil || !a.Restricted {
		return "every member may import the service"
	}
	if len(a.Clusters) == 0 {
		return "no member may import the service"
	}
	names := make([]string, 0, len(a.Clusters))
	for _, c := range a.Clusters {
		names = append(names, string(c))
	}
	text := "the service may be imported by " + strings.Join(names, ", ")
	if !slices.Contains(a.Clusters, view.Self) {
		text += ", and not by this cluster"
	}
	return text
}
