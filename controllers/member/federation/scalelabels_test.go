package federation

import (
	"testing"

	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

func TestAScaledServiceHasTheUsersLabelsButNoTools(t *testing.T) {
	s := newScaling(t)
	s.chart(gatewaySet + "-0")
	patch := client.RawPatch(types.MergePatchType, []byte(`{"metadata": {"labels": {"team": "platform", "app.kubernetes.io/instance": "causeway"}}}`))
	if err := kube.Patch(t.Context(), s.service(gatewaySet+"-0"), patch); err != nil {
		t.Fatal(err)
	}
	s.run(2)
	if got := s.service(gatewaySet + "-1-scaled").Labels; got["team"] != "platform" || got["app.kubernetes.io/instance"] != "" {
		t.Errorf("got the labels %v", got)
	}
}
