//go:build e2ekind

package kind_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/kind"
	"github.com/causeway-mesh/causeway/e2e/load"
)

// hungRegion has the Ready pod of a service without a policy hang. It is the one in the client's own region:
// kind clusters have no distance between them, so no other is sure to be preferred.
func hungRegion(t *testing.T) {
	const interval, inARow = 50 * time.Millisecond, 40
	c := newCase(t, "hung")
	for _, cluster := range []string{backup, consumer} {
		c.start(cluster, kind.Pod{Name: "web", App: "web"})
		c.export(cluster, "web", "selector: {app: web}, ports: [{name: web, port: 80, targetPort: http, appProtocol: http}]")
	}
	url := "http://" + c.imported("web")
	c.eventually(consumer, consumer+"/web", "get", url)
	driver, err := lab.StartLoad(within(t, time.Minute), consumer, c.namespace, url, interval)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = driver.Stop(context.WithoutCancel(t.Context())) }()
	awaitAnswers := func(cluster string, limit time.Duration) {
		t.Helper()
		if err := driver.AwaitServedBy(within(t, limit), cluster, inARow); err != nil {
			t.Fatal(err)
		}
	}
	awaitAnswers(consumer, time.Minute)
	c.awaitExplained("web", false)

	hung := c.tellPod(consumer, "/hang")
	awaitAnswers(backup, time.Minute)
	c.awaitExplained("web", true)
	if ready := c.kubectl(consumer, "get", "pod", "web", "-o", `jsonpath={.status.conditions[?(@.type=="Ready")].status}`); ready != "True" {
		t.Errorf("the hung pod has Ready=%s, so its readiness may have moved the traffic", ready)
	}

	cured := c.tellPod(consumer, "/cure")
	awaitAnswers(consumer, 90*time.Second)
	c.awaitExplained("web", false)

	results, err := driver.Results(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	figure(t, "kind_brownout_left_s", servedAfter(t, results, hung, backup).Seconds(), "s")
	figure(t, "kind_brownout_rejoined_s", servedAfter(t, results, cured, consumer).Seconds(), "s")
}

// servedAfter is the time from an event to the start of the first 20 requests in a row that a cluster has answered. The
// time that AwaitServedBy takes is much longer: it sees a request that hangs only when its client gives up.
func servedAfter(t *testing.T, results []load.Result, event time.Time, cluster string) time.Duration {
	t.Helper()
	results = slices.Clone(results)
	for i, r := range results {
		if !strings.HasPrefix(r.Served, cluster+"/") {
			results[i].Err = errors.New("not answered by " + cluster)
		}
	}
	took, found := load.Recovery(results, event, 20, time.Minute)
	if !found {
		t.Errorf("%s has answered no 20 requests in a row", cluster)
	}
	return took
}

// tellPod requests a path from inside the pod "web", and returns when it had the answer.
func (c testCase) tellPod(cluster, path string) time.Time {
	const pod = "web"
	c.t.Helper()
	lines, err := lab.Probe(c.t.Context(), cluster, c.namespace, pod, "get", "http://127.0.0.1:8080"+path)
	if err != nil || !only(lines, "done") {
		c.t.Fatalf("%s of %s in %s: got %q, %v", path, pod, cluster, lines, err)
	}
	return time.Now()
}

// awaitExplained waits until `explain` in the consumer's cluster says that a service is Degraded there, or does not.
func (c testCase) awaitExplained(service string, degraded bool) {
	c.t.Helper()
	err := kind.Await(within(c.t, time.Minute), fmt.Sprintf("explain with Degraded: %t", degraded), func(ctx context.Context) error {
		text, err := lab.Ctl(ctx, consumer, "", "explain", c.namespace+"/"+service)
		if err == nil && strings.Contains(text, "Degraded in "+consumer) != degraded {
			err = fmt.Errorf("it says:\n%s", text)
		}
		return err
	})
	if err != nil {
		c.t.Fatal(err)
	}
}
