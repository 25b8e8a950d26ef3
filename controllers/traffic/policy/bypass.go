package policy

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/condition"
	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
	"github.com/causeway-mesh/causeway/controllers/service/serviceimport"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// tellBypasses sets the condition CallersFenced from what the exporters of a policy's targets state. It is never True:
// no cluster knows of callers that dial pods.
func tellBypasses(view *reconcile.View, policy *api.RoutingPolicy) {
	if !view.StoreSynced {
		return
	}
	var bound, unbound, direct []string
	for i := 0; policy.Spec.Active != nil && i < len(policy.Spec.TargetRefs); i++ {
		target := federation.ServiceName{Namespace: policy.Namespace, Name: policy.Spec.TargetRefs[i].Name}
		for _, x := range view.Exports[target] {
			if x.Properties == nil {
				continue
			}
			for _, name := range x.Properties.BoundBypasses {
				if name == serviceimport.DerivedName(target) {
					direct = append(direct, fmt.Sprintf("%s in %s", target.Name, x.Cluster))
				} else {
					bound = append(bound, fmt.Sprintf("%s in %s", name, x.Cluster))
				}
			}
			if x.Properties.UnboundBypass {
				unbound = append(unbound, fmt.Sprintf("%s in %s", target.Name, x.Cluster))
			}
		}
	}
	reason, causes := api.ReasonUnboundService, []string(nil)
	if len(bound) > 0 {
		reason, causes = api.ReasonBoundSelector, append(causes, "bound, with a selector or other endpoints: "+firstFew(bound))
	}
	if len(unbound) > 0 {
		causes = append(causes, "not bound: "+firstFew(unbound))
	}
	if len(direct) > 0 {
		if len(causes) == 0 {
			reason = api.ReasonDirectConnections
		}
		causes = append(causes, "over connections that they may have kept from before the binding, a fallback or a bypass: "+firstFew(direct))
	}
	if len(causes) == 0 {
		meta.RemoveStatusCondition(&policy.Status.Conditions, api.ConditionCallersFenced)
		return
	}
	condition.False(&policy.Status.Conditions, api.ConditionCallersFenced, reason, fmt.Sprintf(
		"callers of these Services reach their own cluster's pods past the gateways, also while that cluster is not the active one (%s). "+
			"Run `causewayctl check` there, which names the remedy", strings.Join(causes, "; ")), policy.Generation)
}

// unfencedCallers says why a planned promotion must not leave a cluster: its callers would go on writing to the old primary. "" if none would.
func unfencedCallers(view *reconcile.View, policy *api.RoutingPolicy, want *federation.Policy) string {
	for port, from := range view.Fencing().ClosedBy(want) {
		if view.Fencing().InEmergency(from, port) {
			continue
		}
		for _, x := range view.Exports[port.Service] {
			if x.Cluster != from || x.Properties == nil {
				continue
			}
			var remedy string
			switch derived, bound := serviceimport.DerivedName(port.Service), x.Properties.BoundBypasses; {
			case slices.Equal(bound, []string{derived}):
				remedy = boundservice.EndDirect(port.Service.Namespace, derived)
			case len(bound) > 0:
				remedy = "run `causewayctl check`, which names the remedy"
			case x.Properties.UnboundBypass && !allowsUnbound(policy):
				remedy = fmt.Sprintf("run `causewayctl bind %s --always`, and restart the callers. If all of them use the name in clusterset.local, "+
					"promote with --allow-unbound, or give the policy the annotation `%s: \"true\"`", port.Service, api.AnnotationAllowUnbound)
			default:
				continue
			}
			return fmt.Sprintf("callers in %s may reach the pods of %s past the gateways, and would go on writing to them. In that cluster, %s", from, port.Service, remedy)
		}
	}
	return ""
}

// allowsUnbound says whether the owner has stated that no client uses an unbound Service, for good or for the spec's promotion.
func allowsUnbound(policy *api.RoutingPolicy) bool {
	stated := policy.Annotations[api.AnnotationAllowUnbound]
	return stated == "true" || policy.Spec.Active != nil && stated == strconv.Itoa(int(policy.Spec.Active.Promotion))
}

func firstFew(names []string) string { return federation.Abridge(names, ", ", federation.MaxBypasses) }

// pastHolds warns of the bound Services whose callers return to their own cluster's pods, although a policy has manual failback or near.
func pastHolds(view *reconcile.View, p *federation.Policy) []string {
	if p.HoldAfter == 0 && len(p.Near) == 0 || p.Active.IsSet() {
		return nil
	}
	var names []string
	for service, exports := range view.Exports {
		for i := range exports {
			if x := &exports[i]; x.Properties != nil && len(x.Properties.BoundBypasses) > 0 && routing.Speaks(p, service, exports) {
				names = append(names, fmt.Sprintf("%s in %s", strings.Join(x.Properties.BoundBypasses, " and "), x.Cluster))
			}
		}
	}
	if slices.Sort(names); len(names) == 0 {
		return nil
	}
	effect := "return to its pods as soon as one is ready, even while their cluster is awaiting failback"
	if p.HoldAfter == 0 {
		effect = "stay with its pods while one is ready, even if their cluster is not near"
	}
	return []string{"callers of a bound Service with a selector " + effect + " (" + firstFew(names) + "): run `causewayctl bind SERVICE --always` there"}
}
