//go:build compat

package compat_test

import (
	"slices"
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

// routedData is what e2e/mesh/record_routed_test.go records.
func routedData() []stored {
	state := []string{
		".Policies[*.Active.Promotion=2", ".Policies[*.Active.Halted=true", ".Exports[shop/checkout]*.Fence.Promotion=2",
		".Policies[*.ID.Name=Fence.us-west", ".Policies[*.Active.Promotion=7", ".Policies[*.Degraded=Report",
		".Exports[shop/checkout]*.BoundBypasses[0]=checkout", ".Exports[*.UnboundBypass=true",
		".Drains[*.Zone=us-east-1b", ".Drains[*.Zone=us-west-1b", ".Drains[*.Cluster=us-west", ".Drills[*=us-west-1b", ".Drills[*=Error",
		".Members[us-east].Transit=true",
		".Members[us-east].Gateways[1].SecondIP=2001:db8:", ".Members[us-east].Gateways[1].Zone=us-east-1b",
	}
	const rule = ".Routes[shop/catalog/80].HTTPRules[*"
	return []stored{
		{"store", openBuiltinStore, state},
		{"backup", openBuiltinBackup, state},
		{"member", openMember, state},
		{"table", tableOf(recordedMember, ownDomain(recordedMember)), []string{
			".Transit=true", ".Replicas[causeway-gateway-2].Drained=true",
			".Peers[us-east].Transit=true", ".Peers[us-east].Drained[0]", ".Peers[us-east].Gateways[0].SecondIP=2001:db8:",
			".Served[shop/catalog/80].Check.Path=/healthz", ".Served[shop/stock/80].Check.Service=shop.Stock", ".Served[shop/catalog/80].Zones[1]",
			".Served[load/us-west/80].Fence.Policy.Name=Fence.us-west", ".Routes[shop/catalog/80].Degraded.Off=true",
			rule + ".Match.Headers[0]", rule + ".Match.Query[0]", rule + ".BackendTimeout=2s", rule + ".Rewrite.Path.Value=/v2", rule + ".Mirrors[0]",
			rule + ".Redirect.Status=301", rule + ".RequestHeaders.Remove[0]", rule + ".Backends[0].Filters.ResponseHeaders.Set[0]",
			".Routes[shop/stock/80].HTTPRules[0].Match.GRPCMethod.Value=Count",
		}},
	}
}

// bypassedRoutedData is the routedData of a release with bypasses and failure codes.
func bypassedRoutedData() []stored {
	data := append(routedData(), stored{"policies", openSpecs, nil})
	for i, s := range data {
		more := []string{".Policies[*.FailureCodes[0]=409", ".Policies[*.FailureCodes[1]=429", ".Policies[*.Degraded=Move", ".Policies[*.LatencyP99*=250ms"}
		if s.name == "table" {
			more = []string{
				".Routes[shop/stock/80].FailureCodes[0]=409", ".Routes[shop/stock/80].FailureCodes[1]=429", ".Routes[shop/stock/80].Degraded.Off=false",
				".Routes[billing/free/80].Degraded.Objectives.LatencyP99=250ms", ".Served[shop/catalog/80].Drained[0]",
			}
		}
		data[i].holds = slices.Concat(s.holds, more)
	}
	return append(data, bypassData()...)
}

// openSpecs decodes the specs of the objects that TestCustomResources checks, so that values can be demanded of them.
func openSpecs(t *testing.T, dir string) facts {
	f := facts{}
	for _, o := range objects(t, dir, "resources.json") {
		switch o.GetKind() {
		case "RoutingPolicy":
			include(f, ".Policies["+o.GetNamespace()+"/"+o.GetName()+"]", typed[api.RoutingPolicy](t, o).Spec)
		case "Drain":
			include(f, ".Drains["+o.GetName()+"]", typed[api.Drain](t, o).Spec)
		case "FailoverDrill":
			include(f, ".Drills["+o.GetName()+"]", typed[api.FailoverDrill](t, o).Spec)
		case "MeshFederation":
			include(f, ".Federation", typed[api.MeshFederation](t, o).Spec)
		}
	}
	return f
}

func typed[T any](t *testing.T, o unstructured.Unstructured) (out T) {
	t.Helper()
	must(t, runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, &out))
	return out
}

// numberedFounderData is the founderData of a release that numbers promotions.
func numberedFounderData() []stored {
	data := founderData()
	data[0].holds = append(data[0].holds, ".Policies[*.Active.Promotion=3", ".Restored[orders].Spec.Active.Promotion=1003")
	return data
}
