//go:build bench

package mesh_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/labels"
	"k8s.io/client-go/informers"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/e2e/testbed"
)

// TestBenchRepoint times how soon the EndpointSlices of many imports follow a gateway that is killed, and its successor.
func TestBenchRepoint(t *testing.T) {
	for version, amend := range map[string]func(*testbed.Command){"previous": runPrevious, "current": nil} {
		t.Run(version, func(t *testing.T) {
			cfg := testbed.DefaultConfig()
			cfg.Clusters = cfg.Clusters[:1]
			s := newSceneIn(t, cfg, func(m *mesh.Mesh) { m.Amend = amend })
			c := s.world.Clusters["us-east"]
			s.prepareServices(t, c.Name, *exportCount)
			s.exportAll(t, c.Name, *exportCount)
			await := watchImportedSlices(t, c)
			await(2)
			for round := range 4 {
				began := time.Now()
				if gateway := s.Gateways[c.Name][0]; round%2 == 0 {
					gateway.Process.Kill()
					noError(t, gateway.Delete(t.Context()))
				} else {
					noError(t, s.StartGateway(t.Context(), c, 1))
				}
				await(1 + round%2)
				fmt.Printf("repoint_%s_round_%d_s %.1f s\n", version, round+1, time.Since(began).Seconds())
			}
		})
	}
}

// watchImportedSlices returns a function that waits until each slice of the imports has a number of ready gateways.
func watchImportedSlices(t *testing.T, c *testbed.Cluster) (await func(gateways int)) {
	factory := informers.NewSharedInformerFactoryWithOptions(c.Client(), 0, informers.WithNamespace(benchNamespace),
		informers.WithTweakListOptions(func(o *metav1.ListOptions) { o.LabelSelector = discoveryv1.LabelManagedBy + "=" + api.ManagedBy }))
	lister := factory.Discovery().V1().EndpointSlices().Lister()
	factory.Start(t.Context().Done())
	t.Cleanup(factory.Shutdown)
	unready := func(e discoveryv1.Endpoint) bool { return e.Conditions.Ready != nil && !*e.Conditions.Ready }
	return func(gateways int) {
		eventually(t, 2*time.Minute, func() string {
			all, err := lister.List(labels.Everything())
			noError(t, err)
			done := 0
			for _, slice := range all {
				if len(slices.DeleteFunc(slices.Clone(slice.Endpoints), unready)) == gateways {
					done++
				}
			}
			if done < max(len(all), *exportCount) {
				return fmt.Sprintf("%d of %d slices have %d ready gateways", done, len(all), gateways)
			}
			return ""
		})
	}
}
