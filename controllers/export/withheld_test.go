package export

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/engine"
)

func TestAFounderThatMayBeASecondOneExportsNoDatabase(t *testing.T) {
	f := newFake()
	f.view.NoNewFence = "the cause"
	r := newRig(t, f)
	r.serve(ports(tcp("sql", 5432)))
	r.export()
	r.want(ready, metav1.ConditionTrue, string(mcs.ServiceExportReasonExported))
	controllertest.Create(t, kube, &api.RoutingPolicy{ObjectMeta: r.meta(), Spec: api.RoutingPolicySpec{
		TargetRefs: []api.LocalPolicyTargetReference{{Name: r.name.Name}}, Active: &api.ActiveCluster{Cluster: "elsewhere"},
	}})
	if r.want(ready, metav1.ConditionFalse, api.ReasonVotersUnknown, "the cause"); r.published() != nil {
		t.Error("it is exported without its fence")
	}

	t.Log("A fence that is in force stays open.")
	fence := &engine.HeldPolicy{}
	fence.Targets, fence.Active.Cluster = []federation.ServiceName{r.name}, f.view.Self
	f.view.Policies = append(f.view.Policies, fence)
	r.want(ready, metav1.ConditionTrue, string(mcs.ServiceExportReasonExported))
}
