package federation

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

func TestDNSReadyOutlivesALeaderAndGoesWithTheServers(t *testing.T) {
	r := newRig(t)
	var result *metav1.Condition
	r.status.dnsResult = func() *metav1.Condition { return result }
	r.create("demo", func(*api.MeshFederationSpec) {})
	r.reconcile("demo")
	r.reconcile("demo")
	before := r.get("demo").Status.Conditions

	result = &metav1.Condition{Status: metav1.ConditionFalse, Reason: api.ReasonNotForwarded, Message: "the remedy"}
	r.reconcile("demo")
	r.want("demo", api.ConditionDNSReady, metav1.ConditionFalse, api.ReasonNotForwarded, "the remedy")
	if diff := cmp.Diff(meta.FindStatusCondition(before, api.ConditionReady), meta.FindStatusCondition(r.get("demo").Status.Conditions, api.ConditionReady)); diff != "" {
		t.Errorf("Ready has changed: %s", diff)
	}

	result = nil
	r.reconcile("demo")
	r.want("demo", api.ConditionDNSReady, metav1.ConditionFalse, api.ReasonNotForwarded)

	result = &metav1.Condition{}
	r.reconcile("demo")
	if diff := cmp.Diff(before, r.get("demo").Status.Conditions); diff != "" {
		t.Error(diff)
	}
}
