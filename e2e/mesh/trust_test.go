package mesh_test

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/internal/priority"
	"github.com/causeway-mesh/causeway/e2e/internal/rules"
	"github.com/causeway-mesh/causeway/e2e/internal/watchdog"
	"github.com/causeway-mesh/causeway/e2e/load"
	"github.com/causeway-mesh/causeway/e2e/mesh"
	"github.com/causeway-mesh/causeway/e2e/testbed"
)

// TestTrust narrows, rotates and takes away trust among three clusters with three trust domains. Each
// part can run alone, and all but the removal leave the federation as they found it.
func TestTrust(t *testing.T) {
	watchdog.Start(t, hangAfter) // it runs alone: its load takes up to a core
	s := newTrustScene(t)
	s.chapter(t, "baseline", func(t *testing.T) { s.underLoad(t, func() {}) })

	// Who may call.
	s.chapter(t, "access", s.whoMayCall)

	// That part needs a federation without access rules.
	r := s.callRuled(t, "us-east", rules.Setting{Fence: rules.Fence{Active: "us-west"}, Home: "us-west", Abroad: "us-east", Jurisdiction: "US"})

	// Who may export.
	s.chapter(t, "exporters", s.exporters)

	// Certificates and roots.
	s.chapter(t, "rotation", s.rotation)

	// The removal comes last: the federation has two clusters afterwards.
	s.chapter(t, "removal", s.removal)
	r.served(t)

	s.chapter(t, "no operator was refused anything by its API server", s.neverForbidden)
	s.chapter(t, "between clusters only TLS was seen", s.onlyTLS)
}

// trustScene is a federation that us-east has founded, with the built-in store. us-west and eu-west have
// joined by tokens, and eu-west can only dial out.
//
// Every cluster has the Service shop/checkout with two pods, and us-west exports it; scene.client calls
// it from eu-west. The namespace "load" belongs to the background load: each cluster exports one service
// there, under its own name.
type trustScene struct {
	*joinScene
	// ring has a client for each route of the background load.
	ring map[trustRoute]*mesh.Client
}

// trustRoute is a caller's cluster and the cluster that serves it.
type trustRoute struct{ from, to string }

const (
	// trustRate is the background load over all routes, in requests a second. Each is a new connection.
	trustRate = 200
	// loadNamespace holds the services of the background load, and loadPod is their pods' PodAddr.
	loadNamespace, loadPod = "load", 8
)

func newTrustScene(t *testing.T) *trustScene {
	t.Helper()
	s := &trustScene{
		joinScene: &joinScene{scene: newSceneWith(t, func(m *mesh.Mesh) { m.Founder = "us-east" })},
		ring:      map[trustRoute]*mesh.Client{},
	}
	// A rotation keeps the control planes busy for seconds. On two cores they would starve the emulated network.
	noError(t, priority.LowerControlPlanes(s.world))
	s.joins(t, "us-west", s.invite(t, "us-west", "--jurisdiction", "US"))
	s.joins(t, "eu-west", s.invite(t, "eu-west", "--jurisdiction", "EU"))
	for name, c := range s.world.Clusters {
		noError(t, s.ApplyShop(t.Context(), c))
		noError(t, s.StartShop(t.Context(), name))
		s.exportEcho(t, name, loadNamespace, name, loadPod)
	}
	noError(t, s.ApplySample(t.Context(), s.world.Clusters["us-west"], "serviceexport.yaml"))
	s.client = s.caller(t, "eu-west", "shop", "checkout")
	for _, r := range []trustRoute{{"us-east", "us-west"}, {"us-west", "eu-west"}, {"eu-west", "us-east"}} {
		s.ring[r] = s.caller(t, r.from, loadNamespace, r.to)
	}
	noError(t, s.client.AwaitServedBy(t.Context(), "us-west", time.Minute))
	for r, client := range s.ring {
		noError(t, client.AwaitServedBy(t.Context(), r.to, time.Minute))
	}
	return s
}

// exportEcho exports a Service on port 80 with one pod, at the cluster's PodAddr(n). It creates the namespace
// in that cluster only.
func (s *trustScene) exportEcho(t *testing.T, cluster, namespace, service string, n int) *testbed.Pod {
	t.Helper()
	c := s.world.Clusters[cluster]
	noError(t, c.Apply(t.Context(), fmt.Sprintf(`apiVersion: v1
kind: Namespace
metadata: {name: %[1]s}
---
apiVersion: v1
kind: Service
metadata: {name: %[2]s, namespace: %[1]s}
spec: {selector: {app: %[2]s}, ports: [{name: http, port: 80, targetPort: http}]}
---
apiVersion: multicluster.x-k8s.io/v1beta1
kind: ServiceExport
metadata: {name: %[2]s, namespace: %[1]s}
`, namespace, service)))
	pod, err := c.StartPod(t.Context(), testbed.PodSpec{
		Namespace: namespace, Name: service + "-1", Labels: map[string]string{"app": service},
		Addr: c.Site.PodAddr(n), Ports: map[string]uint16{"http": 8080},
	})
	noError(t, err)
	noError(t, pod.AwaitReady(t.Context()))
	return pod
}

// caller returns a client of an import, which lasts as long as t.
func (s *trustScene) caller(t *testing.T, cluster, namespace, service string) *mesh.Client {
	client := mesh.NewClient(s.world.Clusters[cluster], namespace, service)
	go client.Run(t.Context())
	return client
}

// startLoad starts the background load. stop ends it, and returns what became of each route's requests.
func (s *trustScene) startLoad(t *testing.T) (stop func() map[trustRoute][]load.Result) {
	ctx, cancel := context.WithCancel(t.Context())
	recorders := map[trustRoute]*load.Recorder{}
	var running sync.WaitGroup
	for r, client := range s.ring {
		recorder := &load.Recorder{Every: time.Second * time.Duration(len(s.ring)) / trustRate, Timeout: 10 * time.Second, Do: client.Request}
		recorders[r] = recorder
		running.Go(func() { recorder.Run(ctx) })
	}
	t.Cleanup(func() { cancel(); running.Wait() })
	return func() map[trustRoute][]load.Result {
		cancel()
		running.Wait()
		out := map[trustRoute][]load.Result{}
		for r, recorder := range recorders {
			out[r] = recorder.Results()
		}
		return out
	}
}

// underLoad runs f under the background load, of which no request may fail.
func (s *trustScene) underLoad(t *testing.T, f func()) {
	t.Helper()
	stop := s.startLoad(t)
	f()
	<-time.After(time.Second) // the load is the measurement; there is no condition to wait for
	for r, results := range stop() {
		noneFailed(t, r, results)
	}
}

// noneFailed reports a route's figures, and its first failures.
func noneFailed(t *testing.T, r trustRoute, results []load.Result) {
	t.Helper()
	t.Logf("%s to %s: %d requests, %d failed, p99 %s", r.from, r.to, len(results), load.Failed(results), load.Quantile(results, 0.99).Round(time.Millisecond))
	if len(results) < 30 {
		t.Errorf("%s to %s: only %d requests were made: the run is invalid", r.from, r.to, len(results))
	}
	shown := 0
	for _, result := range results {
		if result.Err != nil && shown < 3 {
			shown++
			t.Errorf("%s to %s: the request of %s failed: %v", r.from, r.to, result.Scheduled.Format("15:04:05.000"), result.Err)
		}
	}
}
