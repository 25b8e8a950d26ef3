package backup

import (
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"

	"github.com/causeway-mesh/causeway/federation"
)

func TestARestoreKeepsTheResidencyRuleOfARefusedSpec(t *testing.T) {
	rule := federation.Policy{
		ID: federation.PolicyID{Origin: "us-east", Namespace: "shop", Name: "Unaccepted.db"}, Targets: []federation.ServiceName{{Namespace: "shop", Name: "db"}},
		Residency: federation.Residency{DeniedRegions: []federation.Region{"eu-west"}},
	}
	for denied, added := range map[string]bool{"eu-west": false, "us-west": true} {
		var restored unstructured.Unstructured
		if err := restored.UnmarshalJSON([]byte(`{"kind": "RoutingPolicy", "metadata": {"namespace": "shop", "name": "db"},
			"spec": {"targetRefs": [{"name": "db"}], "residency": {"deniedRegions": ["` + denied + `"]}}}`)); err != nil {
			t.Fatal(err)
		}
		var r Restoration
		if err := r.addResidency(&restored, &rule); err != nil || (len(r.Objects) == 1) != added {
			t.Fatalf("beside a spec that denies %s: %v, %v", denied, r.Objects, err)
		}
		for _, o := range r.Objects {
			if got, _, _ := unstructured.NestedStringSlice(o.Object, "spec", "residency", "deniedRegions"); o.GetName() != "db-residency" || len(got) != 1 || got[0] != "eu-west" {
				t.Errorf("the added policy is %v", o)
			}
		}
	}
}
