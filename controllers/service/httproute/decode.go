package httproute

import (
	"fmt"
	"slices"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	gatewayapi "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/causeway-mesh/causeway/controllers/runtime/lenient"
)

// undecodable is a route that the API server has admitted and Gateway API's Go types cannot hold.
type undecodable struct {
	client.Object
	// byRule has, by index, why a rule is cut down to its name and matches.
	byRule map[int]error
	// cause is set if that was not enough. Object then has only its name, so no status is written over another controller's.
	cause error
}

func (k kind) newObject() client.Object {
	if k == grpcKind {
		return &gatewayapi.GRPCRoute{}
	}
	return &gatewayapi.HTTPRoute{}
}

// foreign says that a route is none of Causeway's: no parent is a Service or a ServiceImport, and its status has no entry of ours.
func foreign(raw *unstructured.Unstructured) bool {
	has := func(key string, values []any, path ...string) bool {
		field, _, _ := unstructured.NestedFieldNoCopy(raw.Object, path...)
		entries, _ := field.([]any)
		return slices.ContainsFunc(entries, func(entry any) bool {
			fields, _ := entry.(map[string]any)
			return slices.Contains(values, fields[key])
		})
	}
	return !has("kind", []any{"Service", "ServiceImport"}, "spec", "parentRefs") && !has("controllerName", []any{string(controllerName)}, "status", "parents")
}

// decode returns an HTTPRoute, a GRPCRoute or an undecodable. It changes raw.
func (k kind) decode(raw *unstructured.Unstructured) client.Object {
	raw.SetManagedFields(nil)
	o := k.newObject()
	cause := lenient.Decode(raw, o)
	if cause == nil {
		return o
	}
	byRule := k.cutRules(raw)
	if o = k.newObject(); lenient.Decode(raw, o) == nil {
		return undecodable{Object: o, byRule: byRule}
	}
	o = k.newObject()
	o.SetNamespace(raw.GetNamespace())
	o.SetName(raw.GetName())
	return undecodable{Object: o, cause: cause}
}

// cutRules leaves only name and matches of each rule that cannot be decoded, which then counts as any invalid rule.
func (k kind) cutRules(raw *unstructured.Unstructured) map[int]error {
	field, _, _ := unstructured.NestedFieldNoCopy(raw.Object, "spec", "rules")
	rules, _ := field.([]any)
	causes := map[int]error{}
	for i := range rules {
		alone := &unstructured.Unstructured{Object: map[string]any{"spec": map[string]any{"rules": rules[i : i+1]}}}
		if err := lenient.Decode(alone, k.newObject()); err != nil {
			whole, _ := rules[i].(map[string]any)
			rules[i], causes[i] = map[string]any{"name": whole["name"], "matches": whole["matches"]}, err
		}
	}
	return causes
}

func (u undecodable) route() *route {
	const message = "it cannot be read (%.300s): correct that value"
	r := routeOf(u.Object)
	for i, cause := range u.byRule {
		r.rules[i].unreadable = fmt.Errorf(message, cause.Error())
	}
	if u.cause != nil {
		r.unusable = problemf(gatewayapi.RouteReasonUnsupportedValue, message, u.cause)
	}
	return r
}
