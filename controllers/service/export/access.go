package export

import (
	"cmp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/condition"
	"github.com/causeway-mesh/causeway/controllers/service/isolation"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// audience is who may call an export; have is the export in the store, if any. While that is unknown, a
// published export keeps its audience, and ok is false for a new one: importers would take it as open.
func audience(view *reconcile.View, name federation.ServiceName, have *federation.Export, pods isolation.Finding) (_ *federation.Audience, ok bool) {
	var published federation.Audience
	if have != nil && have.Audience != nil {
		published = *have.Audience
	}
	published.Isolated = len(pods.Policies) > 0 || pods.Uncertain && published.Isolated
	if next, known := view.Access.Audience(name, &published); known || have == nil {
		return next, known
	}
	return have.Audience, true
}

// tellAccess sets the condition AccessEnforced of a published export, or removes it if there are no rules.
func tellAccess(view *reconcile.View, export *mcs.ServiceExport, published federation.Export, behind *backends) {
	if view.Access.Pending {
		return
	}
	list, generation := &export.Status.Conditions, export.Generation
	rules := view.Access.Rules(published.Service, published.Audience)
	var gaps findings
	sharingGaps(view, published, &gaps)
	if rules == nil && len(gaps.reasons) == 0 {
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

	if published.Audience.IsIsolated() && len(enforced) == 0 {
		gaps.add(api.ReasonPodsIsolated, "nobody may call the service: "+strings.TrimSpace("NetworkPolicy "+strings.Join(behind.isolation.Policies, ", "))+
			" isolates its pods, and cannot tell the callers behind a gateway apart. Name them in an AccessPolicy in this cluster")
	}
	if why := view.Access.Unreadable; why != "" && rules != nil {
		gaps.add(api.ReasonPoliciesUnreadable, "nobody may call the service, because its rules are unknown: "+why)
	}
	if len(refused) > 0 {
		gaps.add(api.ReasonPolicyRefused, "the latest spec of AccessPolicy "+strings.Join(refused, ", ")+" is accepted only in part: its condition Accepted says what allows nobody")
	}
	if rules != nil && !rules.Restricts() {
		gaps.add(api.ReasonAuditOnly, "everybody may call the service: its policies are in mode Audit, and only report what they would refuse")
	}
	if published.Headless && view.FlatPodNetwork && rules.Guarded() {
		gaps.add(api.ReasonFlatPodNetwork, "imports lead through the gateways, but with podNetwork Flat a client that knows a pod's address can bypass them: "+
			"admit only the gateways to the pods with a NetworkPolicy")
	}
	if behind.bindingUndone && rules.Restricts() {
		gaps.add(api.ReasonBoundSelector, "callers in this cluster reach the pods past the gateways, because the Service has the selector again that `causewayctl bind --always` had moved: "+
			"run that command again, and move the selector in the manifests (docs/reference/names.md#in-manifests)")
	}
	if rules.CallerHeader() && export.Annotations[api.AnnotationHTTP] == api.HTTPPassthrough {
		gaps.add(api.ReasonCallerHeaderUnsupported, "clients can forge the caller header, because the gateways do not read this export's requests: remove its annotation "+api.AnnotationHTTP)
	}
	switch {
	case len(gaps.reasons) > 0:
		condition.False(list, api.ConditionAccessEnforced, gaps.reason(), gaps.message(), generation)
	case published.Audience != nil && len(published.Audience.RulesOf) > 0:
		condition.True(list, api.ConditionAccessEnforced, api.ReasonEnforced, "the gateways enforce the AccessPolicies of "+joined(published.Audience.RulesOf)+
			cmp.Or(keptText(view, &published), ", because this cluster has none for the service")+"; "+audienceText(view, published.Audience), generation)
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
	text := "the service may be imported by " + joined(a.Clusters)
	if !slices.Contains(a.Clusters, view.Self) {
		text += ", and not by this cluster"
	}
	return text
}
