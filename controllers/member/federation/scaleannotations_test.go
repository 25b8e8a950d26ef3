package federation

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

func TestAScaledServiceLosesTheAnnotationsThatTheChartDrops(t *testing.T) {
	const internal, id, scaled = "lb.example.org/internal", "lb.example.org/id", gatewaySet + "-2-scaled"
	s := newScaling(t)
	s.chart(gatewaySet + "-0")
	s.chart(gatewaySet + "-1")
	s.run(3)
	for _, step := range []struct {
		service, key, value string
		want                map[string]string
	}{
		{scaled, id, `"7"`, map[string]string{internal: "true", id: "7"}},
		{gatewaySet + "-0", internal, "null", map[string]string{internal: "true", id: "7"}},
		{gatewaySet + "-1", internal, "null", map[string]string{id: "7"}},
	} {
		patch := client.RawPatch(types.MergePatchType, []byte(`{"metadata": {"annotations": {"`+step.key+`": `+step.value+`}}}`))
		if err := kube.Patch(t.Context(), s.service(step.service), patch, client.FieldOwner("somebody-else")); err != nil {
			t.Fatal(err)
		}
		s.run(3)
		if diff := cmp.Diff(step.want, s.service(scaled).Annotations); diff != "" {
			t.Errorf("after the change of %s:\n%s", step.service, diff)
		}
	}
}
