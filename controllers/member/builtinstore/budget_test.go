package builtinstore

import (
	"testing"

	corev1 "k8s.io/api/core/v1"
	policyv1 "k8s.io/api/policy/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

func TestTheValuesTurnASoleVotersBudgetOffAndOn(t *testing.T) {
	r := newRig(t)
	fence := &reconcile.HeldPolicy{}
	fence.Active.Cluster = "us-east"
	r.view.Policies = []*reconcile.HeldPolicy{fence}
	r.founder.reconcile(t)
	for _, step := range []struct {
		value          string
		synced, budget bool
	}{{`null`, true, true}, {`"false"`, true, false}, {`null`, true, true}, {`null`, false, true}, {`"false"`, false, false}} {
		config := &corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: r.founder.namespace, Name: Name}}
		if err := kube.Patch(t.Context(), config, client.RawPatch(types.MergePatchType, []byte(`{"data": {"DISRUPTION_BUDGET": `+step.value+`}}`))); err != nil {
			t.Fatal(err)
		}
		r.view.StoreSynced = step.synced
		r.founder.reconcile(t)
		budget := &policyv1.PodDisruptionBudget{ObjectMeta: metav1.ObjectMeta{Namespace: r.founder.namespace, Name: "causeway-store-quorum"}}
		if exists := controllertest.Exists(t, kube, budget); exists != step.budget {
			t.Errorf("%+v: the budget exists: %t", step, exists)
		}
	}
}

func TestAVoterIsNeededOnceTheOthersAreNoMajority(t *testing.T) {
	t.Parallel()
	type probe = map[federation.ClusterName]bool
	for _, c := range []struct {
		voters int
		probed probe
		needed bool
	}{
		{1, nil, true}, {2, probe{"b": true}, true}, {3, nil, false}, {3, probe{"a": false, "b": true}, false}, {3, probe{"b": false}, true},
		{3, probe{"e": false}, false}, {5, probe{"b": false}, false}, {5, probe{"b": false, "e": false}, true},
	} {
		r := &round{Store: &Store{}, self: "a"}
		r.probed.Store(&c.probed)
		if got := r.neededForQuorum([]federation.ClusterName{"a", "b", "c", "d", "e"}[:c.voters]); got != c.needed {
			t.Errorf("%+v: got %t", c, got)
		}
	}
}
