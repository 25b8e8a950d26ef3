package drain

import (
	"fmt"
	"testing"
	"time"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// commit applies a Drain as a GitOps tool does, without spec.by.
func (r *rig) commit(name, spec string) *api.Drain {
	var o unstructured.Unstructured
	text := fmt.Sprintf("{apiVersion: federation.causeway.dev/v1alpha1, kind: Drain, metadata: {name: %s}, spec: {%s}}", name, spec)
	if err := yaml.Unmarshal([]byte(text), &o); err != nil {
		r.t.Fatal(err)
	}
	if err := kube.Apply(r.t.Context(), client.ApplyConfigurationFromUnstructured(&o), client.FieldOwner("git")); err != nil {
		r.t.Fatal(err)
	}
	return &api.Drain{ObjectMeta: metav1.ObjectMeta{Name: name}}
}

func TestACommittedDrainKeepsToItsWindow(t *testing.T) {
	start := time.Now().UTC()
	from, until := "from: "+start.Add(time.Hour).Format(time.RFC3339), "until: "+start.Add(2*time.Hour).Format(time.RFC3339)
	for name, times := range map[string]string{"until": from + ", " + until, "length": from + ", for: 1h"} {
		r := newRig(t)
		d := r.commit(name, "cluster: eu-west, "+times)
		for _, step := range []struct {
			after  time.Duration
			reason string
		}{{0, api.ReasonScheduled}, {time.Hour, api.ReasonDraining}, {2 * time.Hour, api.ReasonEnded}, {2 * KeptFor, api.ReasonEnded}, {3 * KeptFor, api.ReasonEnded}} {
			r.at = start.Add(step.after)
			if r.look(d); !controllertest.Exists(t, kube, d) || d.DeletionTimestamp != nil || (len(r.view.Drains) > 0) != (step.reason == api.ReasonDraining) {
				t.Fatalf("%s after %s: %+v, in the store %+v", name, step.after, d, r.view.Drains)
			}
			controllertest.Want(t, d.Status.Conditions, api.ConditionReady, metav1.ConditionTrue, step.reason)
		}
		r.want(r.commit(name+"-in-a-rebuilt-cluster", "cluster: eu-west, "+times), metav1.ConditionFalse, api.ReasonEnded)
	}
	r := newRig(t)
	r.want(r.commit("misspelled", "cluster: eu-wset, "+from), metav1.ConditionFalse, api.ReasonUnknownPlace)
	r.want(r.commit("endless", "cluster: eu-west, until: 2999-01-01T00:00:00Z"), metav1.ConditionFalse, api.ReasonInvalid, "720h")
}

func TestACopyOfAnAuthorsDrainIsActive(t *testing.T) {
	r := newRig(t)
	r.view.NoAuthor = true
	d := r.commit("copy", "cluster: eu-west, by: 'manifest:platform'")
	r.want(d, metav1.ConditionFalse, api.ReasonForbidden, "no author")
	r.view.Drains = []reconcile.HeldDrain{{Drain: valueOf("us-east", d), Holds: true}}
	r.want(d, metav1.ConditionTrue, api.ReasonCopy, "us-east")
}
