package httproute

import (
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	gatewayapi "sigs.k8s.io/gateway-api/apis/v1"

	"github.com/causeway-mesh/causeway/controllers/internal/lenient"
)

// undecodable is a route that the API server has admitted and Gateway API's Go types cannot hold.
type undecodable struct {
	// Object has no rules. It has either both its parents and its status or neither, so that writing
	// the status erases no other controller's entry.
	client.Object
	cause error
}

func (k kind) newObject() client.Object {
	if k == grpcKind {
		return &gatewayapi.GRPCRoute{}
	}
	return &gatewayapi.HTTPRoute{}
}

// decode returns an HTTPRoute, a GRPCRoute or an undecodable. It changes raw.
func (k kind) decode(raw *unstructured.Unstructured) client.Object {
	raw.SetManagedFields(nil)
	o := k.newObject()
	cause := lenient.Decode(raw, o)
	if cause == nil {
		return o
	}
	unstructured.RemoveNestedField(raw.Object, "spec", "rules")
	if o = k.newObject(); lenient.Decode(raw, o) != nil {
		o = k.newObject()
		o.SetNamespace(raw.GetNamespace())
		o.SetName(raw.GetName())
	}
	return undecodable{o, cause}
}

func (u undecodable) route() *route {
	r := routeOf(u.Object)
	r.unusable = problemf(gatewayapi.RouteReasonUnsupportedValue, "the route cannot be read (%.400s): correct that value", u.cause)
	return r
}
