//go:build bench

package servicebind_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/servicebind"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
	"github.com/causeway-mesh/causeway/internal/polltest"
)

const benchServices, benchRounds = 200, 3

// TestBenchBypass takes turns between Bypass and a client that only patches each Service and deletes its slice.
func TestBenchBypass(t *testing.T) {
	first := newSerialRig(t)
	first.must(server.Install(controllertest.Causeway, controllertest.GatewayAPI))
	first.stop()
	timed := func(do func(*rig)) time.Duration {
		r := newSerialRig(t)
		r.forAll(r.createBound)
		r.awaitPodSlices(benchServices)
		began := time.Now()
		do(r)
		took := time.Since(began)
		r.awaitPodSlices(2 * benchServices)
		r.must(kube.DeleteAllOf(t.Context(), &corev1.Service{}, client.InNamespace(r.key.Namespace)))
		return took
	}
	var ratios []float64
	for range benchRounds {
		bare := timed(func(r *rig) { r.forAll(r.bareWrites) })
		ours := timed(func(r *rig) {
			_, err := servicebind.Bypass(r.limited(), kube, servicebind.BypassOptions{Scope: r.namespace()})
			r.must(err)
		})
		ratios = append(ratios, ours.Seconds()/bare.Seconds())
		fmt.Printf("bare_writes %.2f s\nbypass %.2f s\n", bare.Seconds(), ours.Seconds())
	}
	slices.Sort(ratios)
	fmt.Printf("bypass_median_ratio %.2f times\n", ratios[benchRounds/2])
}

func (r *rig) forAll(do func(name string) error) {
	var group errgroup.Group
	group.SetLimit(servicebind.Parallel)
	for i := range benchServices {
		group.Go(func() error { return do(fmt.Sprint("s", i)) })
	}
	r.must(group.Wait())
}

// createBound creates what `bind --always` and an operator leave behind.
func (r *rig) createBound(name string) error {
	service, pods := r.withoutSelector(name), r.selecting(name+boundservice.PodsSuffix, "old")
	pods.Spec.ClusterIP = corev1.ClusterIPNone // the API server has few cluster IPs
	export := &mcs.ServiceExport{ObjectMeta: r.meta(name)}
	imported := &mcs.ServiceImport{ObjectMeta: r.meta(name), Spec: mcs.ServiceImportSpec{Type: mcs.ClusterSetIP, Ports: []mcs.ServicePort{{Port: port}}}}
	slice := &discoveryv1.EndpointSlice{ObjectMeta: r.meta(name + "-causeway-ipv4"), AddressType: discoveryv1.AddressTypeIPv4, Endpoints: []discoveryv1.Endpoint{{Addresses: []string{gateway}}}}
	service.Annotations, pods.Annotations = map[string]string{api.AnnotationImport: name}, map[string]string{boundservice.AnnotationPodsOf: name}
	export.Annotations, imported.Annotations = map[string]string{api.AnnotationEndpointsFrom: pods.Name}, map[string]string{boundservice.AnnotationNeeds: ""}
	slice.Labels = map[string]string{discoveryv1.LabelServiceName: name, discoveryv1.LabelManagedBy: api.ManagedBy, api.AnnotationImport: name}
	for _, o := range []client.Object{service, pods, export, imported, slice} {
		if err := kube.Create(r.Context(), o); err != nil {
			return err
		}
	}
	return nil
}

func (r *rig) bareWrites(name string) error {
	patch := client.RawPatch(types.MergePatchType, []byte(`{"spec":{"selector":{"app":"db","old":"true"}}}`))
	if err := kube.Patch(r.Context(), &corev1.Service{ObjectMeta: r.meta(name)}, patch); err != nil {
		return err
	}
	return kube.Delete(r.Context(), &discoveryv1.EndpointSlice{ObjectMeta: r.meta(name + "-causeway-ipv4")})
}

func (r *rig) awaitPodSlices(n int) {
	polltest.AwaitFor(r, time.Minute, fmt.Sprint(n, " slices with pods"), func() bool {
		var list discoveryv1.EndpointSliceList
		r.must(kube.List(r.Context(), &list, client.InNamespace(r.key.Namespace), client.MatchingLabels{discoveryv1.LabelManagedBy: "endpointslice-controller.k8s.io"}))
		return len(slices.DeleteFunc(list.Items, func(s discoveryv1.EndpointSlice) bool { return len(s.Endpoints) == 0 })) >= n
	})
}
