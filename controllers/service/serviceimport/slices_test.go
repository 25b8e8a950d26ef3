package serviceimport

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	"github.com/causeway-mesh/causeway/controllers/controllertest"
)

func (r *rig) mcsCopy(slice *discoveryv1.EndpointSlice) *discoveryv1.EndpointSlice {
	r.t.Helper()
	copied := &discoveryv1.EndpointSlice{ObjectMeta: metav1.ObjectMeta{Namespace: slice.Namespace, Name: slice.Name + mcsSuffix}}
	if !controllertest.Exists(r.t, kube, copied) {
		r.t.Fatalf("%s has no copy", slice.Name)
	}
	return copied
}

// istiod ignores a slice with the MCS label. Envoy Gateway looks at that label only where the Service's is missing.
func TestEachSliceIsEitherAServicesOrAnImports(t *testing.T) {
	r := newRig(t)
	r.gateways("10.0.0.1", "10.0.0.2")
	r.reconcile()
	_, slice := r.derivedObjects()
	controllertest.Delete(t, kube, r.mcsCopy(slice))
	slice.Labels[mcs.LabelServiceName], slice.Labels[mcs.LabelSourceCluster] = r.name.Name, "eu-west" // as stored slices may have it
	if err := kube.Update(t.Context(), slice); err != nil {
		t.Fatal(err)
	}
	r.reconcile()
	_, upgraded := r.derivedObjects()
	if upgraded.UID != slice.UID || upgraded.Labels[mcs.LabelServiceName]+upgraded.Labels[mcs.LabelSourceCluster] != "" {
		t.Errorf("the Service's slice was replaced, or has the labels %v", upgraded.Labels)
	}
	copied := r.mcsCopy(upgraded)
	if _, both := copied.Labels[discoveryv1.LabelServiceName]; both || copied.Labels[mcs.LabelServiceName] != r.name.Name {
		t.Errorf("the import's slice has the labels %v", copied.Labels)
	}
	if d := cmp.Diff(upgraded.Endpoints, copied.Endpoints) + cmp.Diff(upgraded.Ports, copied.Ports); d != "" || len(copied.Endpoints) != 2 {
		t.Errorf("the two differ, or lack a gateway: %s", d)
	}

	if err := r.dropDerived(t.Context(), r.name.Namespace, DerivedName(r.name)); err != nil {
		t.Fatal(err)
	}
	var left discoveryv1.EndpointSliceList
	if err := kube.List(t.Context(), &left, client.InNamespace(r.name.Namespace)); err != nil || len(left.Items) > 0 {
		t.Errorf("%d slices are left: %v", len(left.Items), err)
	}
}

func TestASilentGatewayLeavesAtOnceUnlessItIsTheLast(t *testing.T) {
	r := newRig(t)
	r.gateways("10.0.0.1", "10.0.0.2")
	r.reconcile()
	for _, step := range []struct {
		silent [2]bool
		want   string
	}{{[2]bool{true, false}, "10.0.0.2"}, {[2]bool{true, true}, "10.0.0.2"}, {[2]bool{}, "10.0.0.1 10.0.0.2"}} {
		r.fake.view.Gateways[0].Silent, r.fake.view.Gateways[1].Silent = step.silent[0], step.silent[1]
		if r.reconcile(); r.addresses() != step.want {
			t.Errorf("silent %v: the slices hold %q, want %q", step.silent, r.addresses(), step.want)
		}
		r.reconcile() // as the watch of the slice makes it
		if _, slice := r.derivedObjects(); !cmp.Equal(slice.Endpoints, r.mcsCopy(slice).Endpoints) {
			t.Errorf("silent %v: the copy has not followed", step.silent)
		}
	}
}

func TestAnIsolatedGatewayLeavesAtOnceUnlessNoOtherIsUsable(t *testing.T) {
	r := newRig(t)
	r.gateways("10.0.0.1", "10.0.0.2")
	r.reconcile()
	for _, step := range []struct {
		isolated, otherDrains bool
		want                  string
	}{{true, false, "10.0.0.2"}, {true, true, "10.0.0.1"}, {false, false, "10.0.0.1 10.0.0.2"}} {
		r.fake.view.Gateways[0].Isolated, r.fake.view.Gateways[1].Draining = step.isolated, step.otherDrains
		if r.reconcile(); r.addresses() != step.want {
			t.Errorf("%+v: the slices hold %q", step, r.addresses())
		}
	}
}

func TestAStartingGatewayStaysOutUnlessNoOtherIsUsable(t *testing.T) {
	r := newRig(t)
	r.gateways("10.0.0.1", "10.0.0.2")
	for _, step := range []struct {
		starting, otherSilent bool
		want                  string
	}{{true, false, "10.0.0.2"}, {true, true, "10.0.0.1"}, {false, false, "10.0.0.1 10.0.0.2"}} {
		r.fake.view.Gateways[0].Starting, r.fake.view.Gateways[1].Silent = step.starting, step.otherSilent
		if r.reconcile(); r.addresses() != step.want {
			t.Errorf("%+v: the slices hold %q", step, r.addresses())
		}
	}
}
