//go:build bench

package mesh_test

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"golang.org/x/sync/errgroup"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	"github.com/causeway-mesh/causeway/e2e/internal/resident"
	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/e2e/testbed"
)

var exportCount = flag.Int("exports", 1000, "the larger number of exports; the smaller is a tenth of it")

const (
	benchNamespace = "bench"
	exporter       = "us-west"
	mcsPath        = "/apis/multicluster.x-k8s.io/v1beta1/namespaces/" + benchNamespace
)

// TestBenchImports: how long it takes from the first of many ServiceExports in one cluster until
// all are Ready imports in all three. The Services exist beforehand, and select the same pod.
func TestBenchImports(t *testing.T) {
	seconds := map[int]float64{}
	for _, n := range []int{*exportCount / 10, *exportCount} {
		t.Run(strconv.Itoa(n), func(t *testing.T) {
			s := newSceneWith(t, func(m *mesh.Mesh) { m.Amend = withProfiles })
			pod := s.prepareServices(t, exporter, n)
			before := s.importCost(t)
			seconds[n] = s.exportAll(t, exporter, n).Seconds()
			fmt.Printf("imports_%d_s %.1f s\n", n, seconds[n])
			s.importCost(t).printSince(before, n)
			if n == *exportCount {
				fmt.Printf("imports_growth_ratio %.1f x\n", seconds[n]/seconds[n/10])
				fmt.Printf("imports_events %d count\n", s.benchEvents(t))
				fmt.Printf("imports_flip_writes %d count\n", s.flipWrites(t, pod))
				fmt.Printf("imports_operator_mib %.0f MiB\n", s.operatorPeakMiB(t))
				if err := s.keepProfiles(t.Context(), "heap", "?gc=1"); err != nil {
					t.Error(err)
				}
			}
		})
	}
	floor := map[int]float64{}
	for _, n := range []int{*exportCount / 10, *exportCount} {
		t.Run("floor-"+strconv.Itoa(n), func(t *testing.T) {
			s := newScene(t)
			s.prepareServices(t, exporter, n)
			floor[n] = s.writeWithoutOperators(t, n).Seconds()
			fmt.Printf("imports_%d_floor_s %.1f s\n", n, floor[n])
			if n == *exportCount {
				fmt.Printf("imports_floor_growth_ratio %.1f x\nimports_vs_floor_ratio %.2f x\n", floor[n]/floor[n/10], seconds[n]/floor[n])
			}
		})
	}
}

// prepareServices starts one pod, and creates n Services that select it.
func (s *scene) prepareServices(t *testing.T, exporter string, n int) *testbed.Pod {
	// A cluster tells the health of 1,000 service ports, and all of them are for the bench.
	s.kubectl(t, exporter, "-n", "shop", "delete", "serviceexport", "checkout", "--ignore-not-found")
	for name := range s.world.Clusters {
		noError(t, s.world.Clusters[name].Apply(t.Context(), "---\n{apiVersion: v1, kind: Namespace, metadata: {name: "+benchNamespace+"}}"))
	}
	c, labels := s.world.Clusters[exporter], map[string]string{"app": "bench"}
	pod, err := c.StartPod(t.Context(), testbed.PodSpec{Namespace: benchNamespace, Name: "bench", Labels: labels, Addr: c.Site.PodAddr(3), Ports: map[string]uint16{"http": 8080}})
	if err != nil {
		t.Fatal(err)
	}
	if err := pod.AwaitReady(t.Context()); err != nil {
		t.Fatal(err)
	}
	err = inParallel(t.Context(), n, func(ctx context.Context, name string) error {
		_, err := c.Client().CoreV1().Services(benchNamespace).Create(ctx, &corev1.Service{
			ObjectMeta: metav1.ObjectMeta{Name: name},
			Spec:       corev1.ServiceSpec{Selector: labels, Ports: []corev1.ServicePort{{Name: "http", Port: 80, TargetPort: intstr.FromInt32(8080)}}},
		}, metav1.CreateOptions{})
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	s.awaitEndpoints(t, exporter, n, true)
	return pod
}

func inParallel(ctx context.Context, n int, create func(ctx context.Context, name string) error) error {
	group, ctx := errgroup.WithContext(ctx)
	group.SetLimit(4)
	for i := range n {
		group.Go(func() error { return create(ctx, fmt.Sprintf("service-%d", i)) })
	}
	return group.Wait()
}

// awaitEndpoints waits until the slices of all n Services show the pod as ready, or as not ready.
func (s *scene) awaitEndpoints(t *testing.T, exporter string, n int, ready bool) {
	eventually(t, 5*time.Minute, func() string {
		list, err := s.world.Clusters[exporter].Client().DiscoveryV1().EndpointSlices(benchNamespace).List(t.Context(),
			metav1.ListOptions{LabelSelector: "endpointslice.kubernetes.io/managed-by=endpointslice-controller.k8s.io"})
		if err != nil {
			return err.Error()
		}
		done := 0
		for _, slice := range list.Items {
			if len(slice.Endpoints) == 1 && *slice.Endpoints[0].Conditions.Ready == ready {
				done++
			}
		}
		if done < n {
			return fmt.Sprintf("%d of %d slices have ready: %t", done, n, ready)
		}
		return ""
	})
}

// exportAll returns how long it took until every cluster had n Ready imports.
func (s *scene) exportAll(t *testing.T, exporter string, n int) time.Duration {
	ctx, cancel := context.WithTimeout(t.Context(), 10*time.Minute)
	defer cancel()
	began := time.Now()
	group, ctx := errgroup.WithContext(ctx)
	for _, c := range s.world.Clusters {
		group.Go(func() error { return awaitReadyImports(ctx, c, n) })
	}
	group.Go(func() error {
		return inParallel(ctx, n, func(ctx context.Context, name string) error {
			body := fmt.Sprintf(`{"apiVersion":"multicluster.x-k8s.io/v1beta1","kind":"ServiceExport","metadata":{"name":%q}}`, name)
			return s.world.Clusters[exporter].Client().Discovery().RESTClient().Post().AbsPath(mcsPath, "serviceexports").
				SetHeader("Content-Type", "application/json").Body([]byte(body)).Do(ctx).Error()
		})
	})
	profiled := make(chan error, 1)
	go func() { profiled <- s.keepProfiles(t.Context(), "profile", fmt.Sprintf("?seconds=%d", 1+n/20)) }()
	err := group.Wait()
	took := time.Since(began)
	if err := errors.Join(err, <-profiled); err != nil {
		t.Fatal(err)
	}
	return took
}

// awaitReadyImports watches, where polling would cost the API server more than the imports do.
func awaitReadyImports(ctx context.Context, c *testbed.Cluster, n int) error {
	for ready := map[string]bool{}; ; {
		stream, err := c.Client().Discovery().RESTClient().Get().AbsPath(mcsPath, "serviceimports").
			SetHeader("Accept", "application/json").Param("watch", "true").Stream(ctx)
		if err != nil {
			return fmt.Errorf("%s has %d of %d Ready imports: %w", c.Name, len(ready), n, err)
		}
		for events := json.NewDecoder(stream); len(ready) < n; {
			var event struct{ Object mcs.ServiceImport }
			if events.Decode(&event) != nil {
				break // the API server ends a watch that falls behind
			}
			if meta.IsStatusConditionTrue(event.Object.Status.Conditions, string(mcs.ServiceImportConditionReady)) {
				ready[event.Object.Name] = true
			}
		}
		if _ = stream.Close(); len(ready) == n {
			return nil
		}
	}
}

// benchEvents counts the Events about exports and imports, in all clusters.
func (s *scene) benchEvents(t *testing.T) (n int) {
	for name := range s.world.Clusters {
		kinds := s.kubectl(t, name, "-n", benchNamespace, "get", "events", "-o", "jsonpath={.items[*].involvedObject.kind}")
		n += strings.Count(kinds, "ServiceExport") + strings.Count(kinds, "ServiceImport")
	}
	return n
}

// flipWrites counts the objects of Causeway's that change while the pod behind all Services stops
// being ready and becomes ready again. The status of imports is left out, because Routed tells of it.
func (s *scene) flipWrites(t *testing.T, pod *testbed.Pod) (n int) {
	versions := func() map[string]bool {
		const format = `jsonpath={range .items[*]}{.metadata.uid}@{.metadata.resourceVersion} {end}`
		out := map[string]bool{}
		for name := range s.world.Clusters {
			all := s.kubectl(t, name, "-n", benchNamespace, "get", "serviceexports", "-o", format) +
				s.kubectl(t, name, "-n", benchNamespace, "get", "serviceimports", "-o", strings.Replace(format, "resourceVersion", "generation", 1)) +
				s.kubectl(t, name, "-n", benchNamespace, "get", "services,endpointslices", "-l", "app.kubernetes.io/managed-by=causeway.dev", "-o", format)
			for version := range strings.FieldsSeq(all) {
				out[version] = true
			}
		}
		return out
	}
	client := mesh.NewClient(s.world.Clusters["eu-west"], benchNamespace, fmt.Sprintf("service-%d", *exportCount-1))
	go client.Run(t.Context())
	before := versions()
	for _, ready := range []bool{false, true} {
		pod.SetReady(ready)
		s.awaitEndpoints(t, exporter, *exportCount, ready)
		eventually(t, time.Minute, func() string {
			if _, err := client.Request(t.Context()); (err == nil) != ready {
				return fmt.Sprintf("with ready: %t a request ends in %v", ready, err)
			}
			return ""
		})
	}
	for version := range versions() {
		if !before[version] {
			n++
		}
	}
	return n
}

// operatorPeakMiB is the largest resident set that any operator has had, its program text included.
func (s *scene) operatorPeakMiB(t *testing.T) (peak float64) {
	for _, operators := range s.Operators {
		for _, p := range operators {
			mib, err := resident.PeakMiB(p.Process.PID())
			if err != nil {
				t.Fatal(err)
			}
			t.Logf("%s: %.0f MiB, %s of processor time", p.Process.Name, mib, p.Process.CPU().Round(time.Second/10))
			peak = max(peak, mib)
		}
	}
	return peak
}
