//go:build e2ekind

package kind_test

import (
	"context"
	"slices"
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/kind"
)

const timeoutPolicy = `apiVersion: federation.causeway.dev/v1alpha1
kind: RoutingPolicy
metadata: {name: bounded}
spec:
  targetRefs: [{name: bounded}]
  http: {timeout: 500ms}
`

// httpRequests shows what gateways do for each request, for a client in the pods' cluster and for one in another.
func httpRequests(t *testing.T) {
	const ports = "ports: [{name: web, port: 80, targetPort: http, appProtocol: http}]"
	c := newCase(t, "http")
	c.start(lost, kind.Pod{Name: "web-0", App: "web"}, kind.Pod{Name: "web-1", App: "web"}, kind.Pod{Name: "web-2", App: "web"},
		kind.Pod{Name: "sick", App: "sick", Sick: true}, kind.Pod{Name: "mirror", App: "mirror", Mirror: true})
	c.kubectl(lost, "label", "pods", "web-0", "web-1", "sick", "mixed=yes")
	var manifests strings.Builder
	for name, selector := range map[string]string{"web": "app: web", "bounded": "app: web", "mixed": `mixed: "yes"`, "mirror": "app: mirror"} {
		manifests.WriteString(service(name, "selector: {"+selector+"}, "+ports) + serviceExport(name))
	}
	c.apply(lost, manifests.String())
	c.apply(lost, timeoutPolicy)
	t.Cleanup(func() { // also after a failure, for later chapters list the policies in force
		if _, err := lab.Kubectl(context.WithoutCancel(t.Context()), lost, "--namespace", c.namespace, "delete", "routingpolicy", "bounded", "--timeout=60s"); err != nil {
			t.Error(err)
		}
	})

	c.await(lost, "a 503 of the sick pod", func(lines []string) bool { return slices.ContainsFunc(lines, hasStatus("503")) },
		"get", "-n", "30", "http://"+c.plain("mixed"))
	for _, cluster := range []string{consumer, lost} {
		c.requestsSpread(cluster)
		c.sickPodFailsNoGET(cluster)
		c.headArrivesUnchanged(cluster)
		c.timeoutEndsSlowAnswer(cluster)
	}
}

// hasStatus recognises a probe's line for a response with that status.
func hasStatus(code string) func(line string) bool {
	return func(line string) bool { return strings.HasPrefix(line, "error: status "+code) }
}

func answeredByPods(lines []string) bool {
	return !slices.ContainsFunc(lines, func(line string) bool { return !strings.HasPrefix(line, lost+"/") })
}

func (c testCase) requestsSpread(cluster string) {
	c.t.Helper()
	pods := []string{lost + "/web-0", lost + "/web-1", lost + "/web-2"}
	c.await(cluster, "answers of every pod on one connection", func(lines []string) bool { return slices.Equal(distinct(lines), pods) },
		"get", "-keep", "-n", "60", "http://"+c.imported("web"))
}

func (c testCase) sickPodFailsNoGET(cluster string) {
	c.t.Helper()
	url := "http://" + c.imported("mixed")
	c.await(cluster, "an answer", answeredByPods, "get", url)
	if lines := c.probe(cluster, "get", "-n", "45", url); !answeredByPods(lines) {
		c.t.Errorf("45 GETs in %s with one sick pod of three: got %q, want no failure", cluster, distinct(lines))
	}
}

func (c testCase) headArrivesUnchanged(cluster string) {
	c.t.Helper()
	url := "http://" + c.imported("mirror")
	c.await(cluster, "an answer", func(lines []string) bool { return strings.HasPrefix(lines[0], "GET / ") }, "get", url)
	story.Contains(c.t, c.probe(cluster, "get", "-target", "/50%off", "-header", "SOAPAction: b", url)[0], "GET /50%off HTTP/1.1", "SOAPAction: b")
}

// timeoutEndsSlowAnswer has the same pods answer in full through the Service without a policy.
func (c testCase) timeoutEndsSlowAnswer(cluster string) {
	c.t.Helper()
	const slow = "/slow?ms=1000"
	c.await(cluster, "a 504", func(lines []string) bool { return hasStatus("504")(lines[0]) }, "get", "http://"+c.imported("bounded")+slow)
	for _, url := range []string{"http://" + c.imported("bounded"), "http://" + c.imported("web") + slow} {
		if lines := c.probe(cluster, "get", url); !answeredByPods(lines) {
			c.t.Errorf("%s in %s: got %q, want a pod's answer", url, cluster, lines)
		}
	}
}
