package console

import (
	"slices"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

func TestServicesThatTheClusterMayNotCallAreListed(t *testing.T) {
	closed := federation.Export{Cluster: "west", Audience: &federation.Audience{Restricted: true}}
	r := newRig()
	r.change(func(v *reconcile.View) {
		v.Exports = map[federation.ServiceName][]federation.Export{
			{Namespace: "bank", Name: "vault"}: {closed},
			checkout.Service:                   {closed, {Cluster: "east-1"}},
		}
	})
	for filter, want := range map[string][]string{"": {"bank/vault"}, "shop": nil} {
		if got := get[struct{ Denied []string }](t, r, "/api/services?filter="+filter).Denied; !slices.Equal(got, want) {
			t.Errorf("filter %q: got %v, want %v", filter, got, want)
		}
	}
}
