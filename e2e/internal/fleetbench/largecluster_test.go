//go:build bench

package fleetbench

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/rand"
	"k8s.io/apimachinery/pkg/util/uuid"

	"github.com/causeway-mesh/causeway/e2e/internal/resident"
	"github.com/causeway-mesh/causeway/e2e/testbed"
)

var unrelated = flag.Int("unrelated", 5000, "Services of the large cluster that are not federated")

const endpointsPerUnrelated = 30

// TestBenchLargeCluster measures an operator while unrelated Services are created, and then its successors.
func TestBenchLargeCluster(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), *sizeTimeout)
	defer cancel()
	f := newFleet(ctx, t)
	phase := func(name string, work func() error) {
		operator := f.home.operatorPod().Process
		peak := f.peakAnonymousMiB(operator, func() error {
			if err := work(); err != nil {
				return err
			}
			return f.home.awaitControllers(ctx)
		})
		fmt.Printf("large_cluster_%s_anonymous_mib %.1f MiB\n", name, peak)
		fmt.Printf("large_cluster_%s_resident_mib %.1f MiB\n", name, f.peakMiB(operator))
		fmt.Printf("large_cluster_%s_cpu_s %.1f s\n", name, operator.CPU().Seconds())
		f.profile(ctx, name, time.Second)()
	}
	phase("empty", func() error { return nil })
	phase("filled", func() error {
		group, ctx := errgroup.WithContext(ctx)
		group.SetLimit(16)
		for n := range *unrelated {
			group.Go(func() error { return f.home.createUnrelated(ctx, n) })
		}
		return group.Wait()
	})
	// API servers before Kubernetes 1.34 do not stream lists.
	for name, streaming := range map[string]bool{"new_leader": true, "new_leader_without_streaming": false} {
		amend := f.mesh.Amend
		f.mesh.Amend = func(c *testbed.Command) {
			amend(c)
			c.Env = append(c.Env, fmt.Sprint("KUBE_FEATURE_WatchListClient=", streaming))
		}
		must(t, f.home.operatorPod().Delete(ctx))
		must(t, f.mesh.StartOperator(ctx, f.home.cluster, 1))
		f.mesh.Amend = amend
		phase(name, func() error { return f.home.awaitReconciles(ctx, "binding", *unrelated) })
	}
}

// peakAnonymousMiB samples a process while work runs. The kernel keeps no peak of anonymous memory.
func (f *fleet) peakAnonymousMiB(p *testbed.Process, work func() error) (peak float64) {
	done := make(chan error, 1)
	go func() { done <- work() }()
	for {
		mib, err := resident.AnonymousMiB(p.PID())
		must(f.t, err)
		peak = max(peak, mib)
		select {
		case err := <-done:
			must(f.t, err)
			return peak
		case <-time.After(20 * time.Millisecond):
		}
	}
}

// createUnrelated makes a Service as kubectl would apply it, and a slice as Kubernetes would write it for a Deployment's pods.
func (h *home) createUnrelated(ctx context.Context, n int) error {
	name, kube := fmt.Sprint("unrelated-", n), h.cluster.Client()
	service := &corev1.Service{
		ObjectMeta: metav1.ObjectMeta{Namespace: metav1.NamespaceDefault, Name: name, Labels: map[string]string{"app.kubernetes.io/name": name}},
		Spec:       corev1.ServiceSpec{ClusterIP: corev1.ClusterIPNone, Ports: []corev1.ServicePort{{Name: "http", Port: 80}}},
	}
	applied, err := json.Marshal(service)
	if err != nil {
		return err
	}
	service.Annotations = map[string]string{corev1.LastAppliedConfigAnnotation: string(applied)}
	if service, err = kube.CoreV1().Services(service.Namespace).Create(ctx, service, metav1.CreateOptions{}); err != nil {
		return err
	}
	slice := &discoveryv1.EndpointSlice{
		ObjectMeta: metav1.ObjectMeta{
			GenerateName:    name + "-",
			Labels:          map[string]string{"app.kubernetes.io/name": name, discoveryv1.LabelServiceName: name, discoveryv1.LabelManagedBy: "fleetbench"},
			OwnerReferences: []metav1.OwnerReference{*metav1.NewControllerRef(service, corev1.SchemeGroupVersion.WithKind("Service"))},
		},
		AddressType: discoveryv1.AddressTypeIPv4, Ports: []discoveryv1.EndpointPort{{Name: new("http"), Port: new(int32(8080))}},
	}
	for i := range endpointsPerUnrelated {
		slice.Endpoints = append(slice.Endpoints, discoveryv1.Endpoint{
			Addresses:  []string{fmt.Sprintf("10.%d.%d.%d", 128+i, n/250, 1+n%250)},
			Conditions: discoveryv1.EndpointConditions{Ready: new(true), Serving: new(true), Terminating: new(false)},
			NodeName:   new(fmt.Sprintf("node-%d.eu-west-1.compute.internal", rand.Intn(2000))), Zone: new(fmt.Sprint("eu-west-1-", i%3)),
			TargetRef: &corev1.ObjectReference{Kind: "Pod", Namespace: service.Namespace, Name: name + "-7d9f8b6c54-" + rand.String(5), UID: uuid.NewUUID()},
		})
	}
	_, err = kube.DiscoveryV1().EndpointSlices(service.Namespace).Create(ctx, slice, metav1.CreateOptions{})
	return err
}
