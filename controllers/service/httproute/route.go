package httproute

import (
	"cmp"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	gatewayapi "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/causeway-mesh/causeway/federation/dataplane/httprule"
)

// route is an HTTPRoute or a GRPCRoute. Its object is read only.
type route struct {
	client.Object
	kind    kind
	parents []gatewayapi.ParentReference
	rules   []rule
	// unusable is why the route as a whole is refused; nil for most.
	unusable *problem
}

// rule is a rule of either kind. A GRPCRoute's filters and backends are a subset of an HTTPRoute's.
type rule struct {
	// HTTPRouteRule's Matches are not used.
	gatewayapi.HTTPRouteRule
	// matches has at least one.
	matches []httprule.Match
	// unreadable is why the rule could not be decoded; nil for most.
	unreadable error
}

func routeOf(o client.Object) *route {
	out := &route{Object: o}
	switch o := o.(type) {
	case undecodable:
		return o.route()
	case *gatewayapi.HTTPRoute:
		out.kind, out.parents = httpKind, o.Spec.ParentRefs
		for _, r := range o.Spec.Rules {
			out.rules = append(out.rules, rule{HTTPRouteRule: r, matches: matchesOf(r.Matches, httpMatch)})
		}
	case *gatewayapi.GRPCRoute:
		out.kind, out.parents = grpcKind, o.Spec.ParentRefs
		for _, r := range o.Spec.Rules {
			asHTTP := gatewayapi.HTTPRouteRule{Name: r.Name, Filters: grpcFilters(r.Filters), SessionPersistence: r.SessionPersistence} //nolint:staticcheck // it is deprecated, and must still be refused
			for _, b := range r.BackendRefs {
				asHTTP.BackendRefs = append(asHTTP.BackendRefs, gatewayapi.HTTPBackendRef{BackendRef: b.BackendRef, Filters: grpcFilters(b.Filters)})
			}
			out.rules = append(out.rules, rule{HTTPRouteRule: asHTTP, matches: matchesOf(r.Matches, grpcMatch)})
		}
	}
	return out
}

// statusOf points into an HTTPRoute or a GRPCRoute.
func statusOf(o client.Object) *gatewayapi.RouteStatus {
	if grpc, ok := o.(*gatewayapi.GRPCRoute); ok {
		return &grpc.Status.RouteStatus
	}
	return &o.(*gatewayapi.HTTPRoute).Status.RouteStatus //nolint:errcheck // there are two kinds
}

// meshOn returns another controller that has accepted the route for a parent that is a Service, or "".
func (r *route) meshOn(parent gatewayapi.ParentReference) gatewayapi.GatewayController {
	for _, entry := range statusOf(r.Object).Parents {
		// A mesh may leave out the port, or write the group and the namespace in another way.
		isParent := entry.ParentRef.Name == parent.Name && isService(entry.ParentRef) && isService(parent)
		if isParent && entry.ControllerName != controllerName && meta.IsStatusConditionTrue(entry.Conditions, conditionAccepted) {
			return entry.ControllerName
		}
	}
	return ""
}

// inForceFor says whether the status has the route as applied by Causeway to a parent, if only to answer with errors.
func (r *route) inForceFor(parent gatewayapi.ParentReference) bool {
	conditions := conditionsFor(r.Object, parent)
	return meta.IsStatusConditionTrue(conditions, conditionAccepted) || meta.IsStatusConditionFalse(conditions, conditionServes)
}

func isService(parent gatewayapi.ParentReference) bool {
	return ptr.Deref(parent.Kind, "") == "Service"
}

// compareRoutes is the order in which routes claim a port and win ties: GRPCRoutes, then the oldest, then by name.
func compareRoutes(a, b *route) int {
	return cmp.Or(cmp.Compare(a.kind, b.kind), a.GetCreationTimestamp().Compare(b.GetCreationTimestamp().Time),
		cmp.Compare(a.GetNamespace(), b.GetNamespace()), cmp.Compare(a.GetName(), b.GetName()))
}

func matchesOf[M any](declared []M, convert func(M) httprule.Match) (out []httprule.Match) {
	if len(declared) == 0 {
		declared = make([]M, 1) // all requests
	}
	for _, m := range declared {
		out = append(out, convert(m))
	}
	return out
}

func httpMatch(m gatewayapi.HTTPRouteMatch) httprule.Match {
	path := ptr.Deref(m.Path, gatewayapi.HTTPPathMatch{})
	out := httprule.Match{
		Path:   httprule.Text{Type: httprule.MatchType(ptr.Deref(path.Type, gatewayapi.PathMatchPathPrefix)), Value: ptr.Deref(path.Value, "/")},
		Method: string(ptr.Deref(m.Method, "")),
	}
	for _, h := range firstOfEachName(m.Headers, func(h gatewayapi.HTTPHeaderMatch) string { return string(h.Name) }) {
		out.Headers = append(out.Headers, httprule.NamedText{Name: string(h.Name), Text: text(h.Type, h.Value)})
	}
	for _, q := range m.QueryParams {
		out.Query = append(out.Query, httprule.NamedText{Name: string(q.Name), Text: text(q.Type, q.Value)})
	}
	return out
}

func grpcMatch(m gatewayapi.GRPCRouteMatch) (out httprule.Match) {
	method := ptr.Deref(m.Method, gatewayapi.GRPCMethodMatch{})
	if service := ptr.Deref(method.Service, ""); service != "" {
		out.GRPCService = text(method.Type, service)
	}
	if name := ptr.Deref(method.Method, ""); name != "" {
		out.GRPCMethod = text(method.Type, name)
	}
	for _, h := range firstOfEachName(m.Headers, func(h gatewayapi.GRPCHeaderMatch) string { return string(h.Name) }) {
		out.Headers = append(out.Headers, httprule.NamedText{Name: string(h.Name), Text: text(h.Type, h.Value)})
	}
	return out
}

func text[T ~string](matchType *T, value string) httprule.Text {
	return httprule.Text{Type: httprule.MatchType(ptr.Deref(matchType, T(httprule.Exact))), Value: value}
}

func grpcFilters(declared []gatewayapi.GRPCRouteFilter) (out []gatewayapi.HTTPRouteFilter) {
	for _, f := range declared {
		out = append(out, gatewayapi.HTTPRouteFilter{
			Type: gatewayapi.HTTPRouteFilterType(f.Type), RequestHeaderModifier: f.RequestHeaderModifier, ResponseHeaderModifier: f.ResponseHeaderModifier,
			RequestMirror: f.RequestMirror, ExtensionRef: f.ExtensionRef,
		})
	}
	return out
}
