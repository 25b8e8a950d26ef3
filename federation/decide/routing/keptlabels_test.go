package routing_test

import (
	"slices"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

func TestAResidencyByLabelHoldsWhileAnyExportRemains(t *testing.T) {
	service, personal := federation.ServiceName{Namespace: "shop", Name: "db"}, map[string]string{"data": "personal"}
	policy := &federation.Policy{ID: federation.PolicyID{Origin: "a", Namespace: "shop", Name: "p"}}
	policy.Scope, policy.Labels, policy.Residency.DeniedRegions = federation.ScopeLabels, personal, []federation.Region{"us-west"}
	policies := []*federation.Policy{policy}
	var exports []federation.Export
	for i, step := range []struct {
		cluster     federation.ClusterName
		labels      map[string]string
		goes, binds bool
	}{
		{cluster: "b"},
		{cluster: "a", labels: personal, binds: true},
		{cluster: "a"}, // the label is removed on purpose
		{cluster: "a", labels: personal, binds: true},
		{cluster: "a", goes: true, binds: true},
		{cluster: "a", binds: true}, // made anew, without the label
		{cluster: "a", goes: true, binds: true},
		{cluster: "c", binds: true},
		{cluster: "b", labels: personal, binds: true},
		{cluster: "b", binds: true}, // one cluster cannot end another's copy
		{cluster: "b", goes: true, binds: true},
		{cluster: "c", labels: personal, binds: true},
		{cluster: "c"},
	} {
		before := slices.IndexFunc(exports, func(e federation.Export) bool { return e.Cluster == step.cluster })
		switch {
		case step.goes:
			exports = slices.Delete(exports, before, before+1)
		case before >= 0:
			exports[before].Labels = step.labels
		default:
			fresh := federation.Export{Cluster: step.cluster, Service: service, Order: uint64(i + 1), Labels: step.labels}
			fresh.KeptLabels = routing.KeepLabels(policies, &fresh, exports) // before the store has it
			exports = append(exports, fresh)
		}
		for j := range exports {
			exports[j].KeptLabels = routing.KeepLabels(policies, &exports[j], exports)
		}
		if binds := len(routing.Rule(policies, service, exports).Residencies) > 0; binds != step.binds {
			t.Fatalf("after step %d, %+v: the rule binds: %t", i, step, binds)
		}
	}
}
