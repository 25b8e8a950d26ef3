package policy

import (
	"slices"
	"testing"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
)

func TestNearIsResolvedInThePolicysNamespace(t *testing.T) {
	object := &api.RoutingPolicy{Spec: api.RoutingPolicySpec{Near: []api.NearService{"cart", "data/postgres", "shop/cart"}}}
	object.Namespace = "shop"
	p, err := Wanted("us-east", object)
	if want := []federation.ServiceName{{Namespace: "data", Name: "postgres"}, {Namespace: "shop", Name: "cart"}}; err != nil || !slices.Equal(p.Near, want) {
		t.Errorf("got %v, %v, want %v", p.Near, err, want)
	}
	if got := SpecOf(p).Near; !slices.Equal(got, []api.NearService{"data/postgres", "cart"}) {
		t.Errorf("written back, it is %v", got)
	}
}
