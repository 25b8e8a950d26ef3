package federation

import (
	"fmt"
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
)

func exportersOf(namespace string, clusters ...api.ClusterName) api.NamespaceExporters {
	return api.NamespaceExporters{Namespace: namespace, Clusters: clusters}
}

func TestBadExportersAreRefusedAndTheLastListStays(t *testing.T) {
	r, store, _ := joined(t)
	west, north := store.Member("us-west", "uid-west"), store.Member("north", "uid-north")
	set := func(list ...api.NamespaceExporters) {
		r.update("mesh", func(s *api.MeshFederationSpec) { s.Exporters = list })
	}
	// await waits for a reason, "" being no condition, and for what us-west then reads.
	await := func(reason, says, published string) {
		t.Helper()
		controllertest.Await(t, fmt.Sprintf("%s, %q and the rules %s", reason, says, published), func() bool {
			r.reconcile("mesh")
			c := meta.FindStatusCondition(r.get("mesh").Status.Conditions, api.ConditionExportersAccepted)
			if c == nil {
				c = &metav1.Condition{}
			}
			return c.Reason == reason && strings.Contains(c.Message, says) && fmt.Sprint(west.State().ExportRules) == published
		})
	}
	const first = "[{us-east [shop: north, us-west] }]" // without an heir
	set(exportersOf("shop", "us-west", "north"))
	await(api.ReasonAccepted, "every member", first)

	for says, entry := range map[string]api.NamespaceExporters{
		"at least 1 items":   {Namespace: "shop", Clusters: []api.ClusterName{}},
		"a namespace's name": exportersOf("shop-*", "us-west"),
	} {
		f := r.get("mesh")
		f.Spec.Exporters = []api.NamespaceExporters{entry}
		if err := kube.Update(t.Context(), f); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%+v: %v, want %q", entry, err, says)
		}
	}
	set(exportersOf("billing", "us-east"), exportersOf("shop", "us-wset"))
	await(api.ReasonUnknownCluster, `"us-wset"`, first)

	if err := north.Unregister(t.Context()); err != nil {
		t.Fatal(err)
	}
	controllertest.Await(t, "north to leave", func() bool { return len(r.engine.View().Members) == 2 })
	const second = "[{us-east [*: us-east shop: north, us-west] }]"
	set(exportersOf("shop", "us-west", "north"), exportersOf("*", "us-east"))
	await(api.ReasonAccepted, "every member", second)

	r.update("mesh", func(s *api.MeshFederationSpec) {
		s.Authority = &api.Authority{Authors: []api.ClusterName{"us-west"}}
	})
	await(api.ReasonForbidden, "not an author", second)
	set()
	await("", "", "[]")
}
