package serviceimport

import (
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
)

func TestPodsWithoutPortsAreNamedInACondition(t *testing.T) {
	r := newHeadless(t)
	west := &r.fake.view.Exports[r.name][1]
	west.Ports, west.Pods[0].Ports = nil, nil
	r.wantNames("db-0.us-east")
	r.want(metav1.ConditionTrue, ready)
	controllertest.Want(t, r.get().Status.Conditions, api.ConditionServiceSupported, metav1.ConditionFalse, api.ReasonUnreachableEndpoints, "pods of us-west", "no DNS name")

	r.fake.view.FlatPodNetwork = true // they need no port now
	r.reconcile()
	if c := meta.FindStatusCondition(r.get().Status.Conditions, api.ConditionServiceSupported); c != nil {
		t.Errorf("left: %+v", c)
	}
}
