package exportedmeta

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

func TestInvalidAndReservedEntriesAreLeftOutAndNamed(t *testing.T) {
	for key, value := range map[string]string{
		"no spaces": "a", "value": "a,b", api.LabelManagedBy: "me", api.AnnotationEgressPorts: "1", "multicluster.kubernetes.io/derived-service": "x",
	} {
		kept, faults := Labels(map[string]string{key: value, "good": "yes"})
		if len(kept) != 1 || kept["good"] != "yes" || len(faults) != 1 || !strings.Contains(faults[0], key) {
			t.Errorf("%s: kept %v, faults %q", key, kept, faults)
		}
	}
}

func TestEntriesAreBoundedInNumberAndSize(t *testing.T) {
	many := map[string]string{}
	for n := range MaxEntries + 1 {
		many[fmt.Sprintf("k%02d", n)] = ""
	}
	if kept, faults := Labels(many); len(kept) != MaxEntries || len(faults) != 1 || !strings.Contains(faults[0], "k32") {
		t.Errorf("kept %d, faults %q", len(kept), faults)
	}
	if kept, faults := Annotations(map[string]string{"a": strings.Repeat("x", MaxBytes), "b": "x y"}); len(kept) != 1 || kept["b"] == "" || len(faults) != 1 {
		t.Errorf("kept %d, faults %q", len(kept), faults)
	}
}

func TestApplyRemovesWhatItAddedAndNothingElse(t *testing.T) {
	before := metav1.ObjectMeta{Labels: map[string]string{api.LabelManagedBy: api.ManagedBy}, Annotations: map[string]string{"users": "own"}}
	got := before.DeepCopy()
	Apply(got, map[string]string{"team": "shop", api.LabelManagedBy: "a peer"}, map[string]string{"note": "a, b"})
	if got.Labels["team"] != "shop" || got.Annotations["note"] != "a, b" || got.Labels[api.LabelManagedBy] != api.ManagedBy {
		t.Errorf("applied: %+v", got)
	}
	Apply(got, nil, nil)
	if d := cmp.Diff(before, *got); d != "" {
		t.Error(d)
	}
}
