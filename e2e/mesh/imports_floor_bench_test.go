//go:build bench

package mesh_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/util/intstr"
	clientscheme "k8s.io/client-go/kubernetes/scheme"
	"k8s.io/client-go/tools/clientcmd"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/service/serviceimport"
	"github.com/causeway-mesh/causeway/e2e/testbed"
	"github.com/causeway-mesh/causeway/federation"
)

// writeWithoutOperators returns how long the API servers need for the writes of n exports and their imports. A
// client makes each write once, reads nothing and waits for no other cluster.
func (s *scene) writeWithoutOperators(t *testing.T, n int) time.Duration {
	for _, p := range s.Processes() {
		p.Kill()
	}
	clients := map[string]client.Client{}
	for name, c := range s.world.Clusters {
		clients[name] = unlimitedClient(t, c)
	}
	began := time.Now()
	group, ctx := errgroup.WithContext(t.Context())
	group.Go(func() error {
		return inParallel(ctx, n, func(ctx context.Context, name string) error { return writeExport(ctx, clients[exporter], name) })
	})
	for cluster, c := range s.world.Clusters {
		group.Go(func() error { return awaitReadyImports(ctx, c, n) })
		group.Go(func() error {
			return inParallel(ctx, n, func(ctx context.Context, name string) error { return writeImport(ctx, clients[cluster], c, name) })
		})
	}
	if err := group.Wait(); err != nil {
		t.Fatal(err)
	}
	return time.Since(began)
}

func unlimitedClient(t *testing.T, c *testbed.Cluster) client.Client {
	kubeconfig, err := c.Kubeconfig(testbed.Admin())
	if err != nil {
		t.Fatal(err)
	}
	config, err := clientcmd.BuildConfigFromFlags("", kubeconfig)
	if err != nil {
		t.Fatal(err)
	}
	config.QPS, config.Dial = -1, c.Site.Dial
	scheme := runtime.NewScheme()
	builder := runtime.NewSchemeBuilder(clientscheme.AddToScheme, mcs.Install)
	if err := builder.AddToScheme(scheme); err != nil {
		t.Fatal(err)
	}
	kube, err := client.New(config, client.Options{Scheme: scheme})
	if err != nil {
		t.Fatal(err)
	}
	return kube
}

func trueConditions(kinds ...string) (all []metav1.Condition) {
	for _, kind := range kinds {
		all = append(all, metav1.Condition{Type: kind, Status: metav1.ConditionTrue, Reason: "Benchmark", Message: "written by the benchmark", LastTransitionTime: metav1.Now()})
	}
	return all
}

// writeExport creates an export as its user does, and adds the finalizer and the status.
func writeExport(ctx context.Context, kube client.Client, name string) error {
	export := &mcs.ServiceExport{ObjectMeta: metav1.ObjectMeta{Namespace: benchNamespace, Name: name}}
	if err := kube.Create(ctx, export); err != nil {
		return err
	}
	if err := kube.Patch(ctx, export, client.RawPatch(types.MergePatchType, fmt.Appendf(nil, `{"metadata":{"finalizers":[%q]}}`, api.Finalizer))); err != nil {
		return err
	}
	export.Status.Conditions = trueConditions("Valid", "Ready", api.ConditionProtocolsSupported)
	return kube.Status().Update(ctx, export)
}

// writeImport writes an import, its Service, that Service's address, two EndpointSlices and the status.
func writeImport(ctx context.Context, kube client.Client, c *testbed.Cluster, name string) error {
	imported := &mcs.ServiceImport{
		ObjectMeta: metav1.ObjectMeta{Namespace: benchNamespace, Name: name},
		Spec:       mcs.ServiceImportSpec{Type: mcs.ClusterSetIP, Ports: []mcs.ServicePort{{Name: "http", Port: 80, Protocol: corev1.ProtocolTCP}}},
	}
	if err := kube.Create(ctx, imported); err != nil {
		return err
	}
	derived := serviceimport.DerivedName(federation.ServiceName{Namespace: benchNamespace, Name: name})
	owned := func(suffix, label, value string) metav1.ObjectMeta {
		return metav1.ObjectMeta{
			Namespace: benchNamespace, Name: derived + suffix, Labels: map[string]string{api.LabelManagedBy: api.ManagedBy, label: value},
			OwnerReferences: []metav1.OwnerReference{*metav1.NewControllerRef(imported, mcs.SchemeGroupVersion.WithKind(mcs.ServiceImportKindName))},
		}
	}
	service := &corev1.Service{
		ObjectMeta: owned("", mcs.LabelServiceName, name),
		Spec:       corev1.ServiceSpec{Ports: []corev1.ServicePort{{Name: "http", Port: 80, TargetPort: intstr.FromInt32(80)}}},
	}
	if err := kube.Create(ctx, service); err != nil {
		return err
	}
	imported.Spec.IPs = service.Spec.ClusterIPs
	if err := kube.Update(ctx, imported); err != nil {
		return err
	}
	for _, meta := range []metav1.ObjectMeta{owned("-ipv4", discoveryv1.LabelServiceName, derived), owned("-ipv4-mcs", mcs.LabelServiceName, name)} {
		slice := &discoveryv1.EndpointSlice{
			ObjectMeta: meta, AddressType: discoveryv1.AddressTypeIPv4,
			Ports:     []discoveryv1.EndpointPort{{Name: ptr.To("http"), Port: ptr.To[int32](api.EgressPortMin)}},
			Endpoints: []discoveryv1.Endpoint{{Addresses: []string{c.Site.GatewayAddr(1).String()}}, {Addresses: []string{c.Site.GatewayAddr(2).String()}}},
		}
		if err := kube.Create(ctx, slice); err != nil {
			return err
		}
	}
	imported.Status = mcs.ServiceImportStatus{Clusters: []mcs.ClusterStatus{{Cluster: exporter}}, Conditions: trueConditions("Ready")}
	return kube.Status().Update(ctx, imported)
}
