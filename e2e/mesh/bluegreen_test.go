package mesh_test

import (
	"fmt"
	"math"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/load"
	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/e2e/testbed"
)

const blue, green = "us-east", "us-east-2"

// countingBackend is a pod of checkout. While it is broken it stays ready, and resets every request.
type countingBackend struct {
	name   string
	served atomic.Int64
	broken atomic.Bool
}

func (b *countingBackend) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	if !b.broken.Load() {
		b.served.Add(1)
		_, _ = fmt.Fprintln(w, b.name)
	} else if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
		_ = conn.(*net.TCPConn).SetLinger(0)
		_ = conn.Close()
	}
}

func (s *scene) startCounting(t *testing.T, cluster string) *countingBackend {
	t.Helper()
	c, b := s.world.Clusters[cluster], &countingBackend{name: cluster + "/checkout"}
	l, err := c.Site.Listen("tcp", c.Site.PodAddr(1).String()+":8080")
	noError(t, err)
	server := &http.Server{Handler: b, ReadHeaderTimeout: time.Minute}
	go func() { _ = server.Serve(l) }()
	t.Cleanup(func() { _ = server.Close() })
	pod, err := c.StartPodProcess(t.Context(),
		testbed.PodSpec{Namespace: "shop", Name: "checkout", Labels: map[string]string{"app": "checkout"}, Addr: c.Site.PodAddr(1), Ports: map[string]uint16{"http": 8080}},
		testbed.Command{Path: "sleep", Args: []string{"infinity"}})
	noError(t, err)
	noError(t, pod.AwaitReady(t.Context()))
	noError(t, s.ApplySample(t.Context(), c, "serviceexport.yaml"))
	return b
}

func weights(percent int) string {
	return fmt.Sprintf(`"clusterWeights":[{"cluster":%q,"weight":%d},{"cluster":%q,"weight":%d}]`, blue, 100-percent, green, percent)
}

// TestBlueGreen moves a service between two clusters of one region.
func TestBlueGreen(t *testing.T) {
	besideOthers(t)
	cfg := testbed.DefaultConfig().PerRegion(2)
	cfg.Clusters = slices.DeleteFunc(cfg.Clusters, func(c testbed.ClusterConfig) bool { return c.Region != "us-east" && c.Name != "eu-west" })
	s := newSceneIn(t, cfg, func(*mesh.Mesh) {})
	for _, c := range s.world.Clusters {
		noError(t, s.ApplyShop(t.Context(), c))
	}
	noError(t, s.world.Clusters["eu-west"].Apply(t.Context(), `{"apiVersion":"federation.causeway.dev/v1alpha1","kind":"RoutingPolicy",
		"metadata":{"name":"checkout","namespace":"shop"},"spec":{"targetRefs":[{"name":"checkout"}],"spill":{"ramp":"1s","dwell":"1s"},`+weights(0)+`}}`))
	s.kubectl(t, "eu-west", "-n", "shop", "wait", "routingpolicy/checkout", "--for=condition=Accepted")
	old, fresh := s.startCounting(t, blue), s.startCounting(t, green)
	s.client = mesh.NewClient(s.world.Clusters["eu-west"], "shop", "checkout")
	go s.client.Run(t.Context())
	noError(t, s.client.AwaitServedBy(t.Context(), blue, time.Minute))

	t.Run("a gate rolls back from a broken cluster", func(t *testing.T) {
		fresh.broken.Store(true)
		defer fresh.broken.Store(false)
		_, _ = s.under(t, 0, func() {
			s.patch(t, `{`+weights(50)+`,"rollout":{"bake":"1m","maxErrorRate":"1%","waves":[{"clusters":["eu-west"]}]}}`)
			if out, err := s.ctl(t, "eu-west", "rollout", "status", "checkout", "-n", "shop", "--timeout", "1m"); err == nil || !strings.Contains(out, "GateFailed") {
				t.Fatalf("rollout status: %v\n%s", err, out)
			}
		})
		s.awaitShare(t, blue, 1)
		noError(t, s.client.AwaitServedBy(t.Context(), blue, time.Minute))
	})
	t.Run("it moves in steps and no request fails", func(t *testing.T) {
		results, _ := s.under(t, 0, func() {
			for _, percent := range []int{0, 5, 50, 100} {
				s.patch(t, `{`+weights(percent)+`,"rollout":null}`)
				s.awaitShare(t, green, float64(percent)/100)
				s.splits(t, old, fresh, percent)
			}
		})
		if failed := load.Failed(results); failed > 0 {
			t.Errorf("%d of %d requests failed", failed, len(results))
		}
	})
}

// splits counts requests at the backends, after those that were under way.
func (s *scene) splits(t *testing.T, old, fresh *countingBackend, percent int) {
	t.Helper()
	count := func(n int64) (toFresh, all int64) {
		oldBefore, freshBefore := old.served.Load(), fresh.served.Load()
		eventually(t, time.Minute, func() string {
			toFresh = fresh.served.Load() - freshBefore
			if all = toFresh + old.served.Load() - oldBefore; all < n {
				return fmt.Sprintf("%d requests have arrived", all)
			}
			return ""
		})
		return toFresh, all
	}
	count(50)
	toFresh, all := count(600)
	p := float64(percent) / 100
	if deviation := math.Sqrt(float64(all) * p * (1 - p)); math.Abs(float64(toFresh)-p*float64(all)) > 4*deviation {
		t.Errorf("at %d %%, %s got %d of %d requests", percent, green, toFresh, all)
	}
	t.Logf("at %d %%: %d of %d requests", percent, toFresh, all)
}
