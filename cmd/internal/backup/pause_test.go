package backup

import (
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
)

func TestAnActiveClusterIsRestoredPausedInANewGeneration(t *testing.T) {
	var policy unstructured.Unstructured
	if err := policy.UnmarshalJSON([]byte(`{"kind":"RoutingPolicy","metadata":{"generation":3},"spec":{"active":{"cluster":"a"}}}`)); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		err := pause(&policy)
		if paused, _, _ := unstructured.NestedBool(policy.Object, "spec", "active", "paused"); err != nil || !paused || policy.GetGeneration() != 4 {
			t.Errorf("got %v, %v", policy.Object, err)
		}
	}
}
