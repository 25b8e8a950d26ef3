//go:build e2ekind

package kind_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/kind"
)

// farFirst lets an answer show its path: through the gateways it comes from the first region, and past them from the consumer's.
const farFirst = `apiVersion: federation.causeway.dev/v1alpha1
kind: RoutingPolicy
metadata: {name: web}
spec: {targetRefs: [{name: web}], regions: [` + lost + `, ` + consumer + `], spill: {dwell: 1s, ramp: 1s}}
`

// bypass stops all of Causeway in the consumer's cluster. The Service web is bypassed, and spare is left to the operator.
func bypass(t *testing.T) {
	c := newCase(t, "bypass")
	c.apply(consumer, farFirst)
	for _, cluster := range []string{lost, consumer} {
		c.start(cluster, kind.Pod{Name: "web-0", App: "web"})
		c.export(cluster, "web", webSpec)
	}
	c.export(consumer, "spare", webSpec)
	for _, name := range []string{"web", "spare"} {
		ctl(t, consumer, "export "+c.namespace+"/"+name)
		c.awaitImport(consumer, name)
		ctl(t, consumer, "bind --always "+c.namespace+"/"+name)
	}
	web, url, near, far := c.namespace+"/web", "http://"+c.plain("web"), consumer+"/web-0", lost+"/web-0"
	c.eventually(consumer, far, "get", "-n", "10", url)

	startOperators := stopWorkloads(t, "deployment/causeway-operator") // first, or they would fall back on the pods
	startOthers := stopWorkloads(t, "statefulset/causeway-gateway", "deployment/causeway-dns")
	story.Contains(t, ctl(t, consumer, "bypass --namespace "+c.namespace), "2 planned, 0 skipped")
	c.await(consumer, "a failure", func(lines []string) bool { return strings.HasPrefix(lines[0], "error: ") }, "get", url)
	story.Contains(t, ctl(t, consumer, "bypass --yes "+web), "1 bypassed")
	c.eventually(consumer, near, "get", "-n", "10", url)
	ctlIn(consumer).Fails(t, "bypass --undo --yes --timeout 5s", "unfinished")
	c.expect(consumer, near, "get", "-n", "10", url)
	story.Contains(t, ctl(t, consumer, "bypass --yes "+web), "1 bypassed")
	story.Contains(t, ctlIn(consumer).Exits(t, 2, "check"), web+" is bypassed")

	startOperators()
	c.eventually(consumer, near, "get", "-n", "2", "http://"+c.plain("spare"))
	startOthers()
	for _, what := range []string{"deployment/causeway-operator", "statefulset/causeway-gateway", "deployment/causeway-dns"} {
		if _, err := lab.Rollout(within(t, 3*time.Minute), consumer, what); err != nil {
			t.Fatal(err)
		}
	}
	c.expect(consumer, near, "get", "-n", "10", url)
	story.Contains(t, ctl(t, consumer, "bypass --undo --yes"), "1 restored")
	c.eventually(consumer, far, "get", "-n", "10", url)

	for _, name := range []string{"web", "spare"} { // a bound Service would stop the uninstall
		ctl(t, consumer, "unbind "+c.namespace+"/"+name)
	}
	for _, cluster := range []string{lost, consumer} {
		c.kubectl(cluster, "delete", "routingpolicies,serviceexports", "--all", "--timeout=60s")
	}
	awaitReady(t, consumer)
	allReachableNow(t)
}

// stopWorkloads scales Causeway's workloads in the consumer's cluster to zero, and waits until their pods are gone.
// The end of the test starts them again, if start has not.
func stopWorkloads(t *testing.T, workloads ...string) (start func()) {
	t.Helper()
	replicas := map[string]string{}
	start = func() {
		for what, n := range replicas {
			if _, err := lab.Kubectl(context.WithoutCancel(t.Context()), consumer, "--namespace", "causeway-system", "scale", what, "--replicas", n); err != nil {
				t.Error(err)
			}
		}
		clear(replicas)
	}
	t.Cleanup(start)
	for _, what := range workloads {
		replicas[what] = kubectl(t, consumer, "--namespace", "causeway-system", "get", what, "--output", "jsonpath={.spec.replicas}")
		kubectl(t, consumer, "--namespace", "causeway-system", "scale", what, "--replicas", "0")
	}
	for _, what := range workloads {
		_, name, _ := strings.Cut(what, "/")
		awaitOutput(t, consumer, "", "--namespace", "causeway-system", "get", "pods", "--selector", "app.kubernetes.io/name="+name, "--output", "name")
	}
	return start
}
