//go:build e2ekind

package kind_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/kind"
)

// replacedService deletes a Service and creates it again, as a forced sync does.
func replacedService(t *testing.T) {
	c := newCase(t, "replaced")
	c.start(lost, kind.Pod{Name: "web-0", App: "web"})
	c.export(lost, "web", webSpec)
	c.awaitImport(consumer, "web")
	cached := "http://" + c.kubectl(consumer, "get", "serviceimport", "web", "--output", "jsonpath={.spec.ips[0]}")
	c.eventually(consumer, lost+"/web-0", "get", cached)

	c.kubectl(lost, "delete", "service", "web")
	c.kubectl(consumer, "wait", "--for=delete", "serviceimport/web", "--timeout=60s")
	c.await(consumer, "a refusal", func(lines []string) bool { return strings.Contains(lines[0], "refused") }, "get", cached)
	c.apply(lost, service("web", webSpec))
	c.eventually(consumer, lost+"/web-0", "get", cached)

	_, err := lab.Kubectl(t.Context(), lost, "--namespace", c.namespace, "--warnings-as-errors", "annotate", "--dry-run=server", "serviceexport/web", "federation.causeway.io/allowed-regions=eu")
	if err == nil || !strings.Contains(err.Error(), "have no effect") {
		t.Errorf("an annotation under the wrong domain: %v", err)
	}
}

// retiredExport stops the gateways of a cluster that has deleted one of two exports.
func retiredExport(t *testing.T) {
	c, names := newCase(t, "retired"), []string{"retired", "kept"}
	for _, cluster := range []string{lost, consumer} {
		c.start(cluster, kind.Pod{Name: "web-0", App: "web"})
		for _, name := range names {
			c.export(cluster, name, webSpec)
		}
	}
	for _, name := range names {
		ctl(t, consumer, "export "+c.namespace+"/"+name)
		c.awaitImport(consumer, name)
		ctl(t, consumer, "bind --always "+c.namespace+"/"+name)
	}
	c.kubectl(consumer, "annotate", "serviceexport", "retired", "federation.causeway.dev/allow-delete=true")
	c.kubectl(consumer, "delete", "serviceexport", "retired", "--timeout=60s")
	c.eventually(consumer, lost+"/web-0", "get", "-n", "10", "http://"+c.plain("retired"))

	const gateways = "statefulset/causeway-gateway"
	start := stopWorkloads(t, gateways)
	c.eventually(consumer, consumer+"/web-0", "get", "-n", "2", "http://"+c.plain("kept"))
	if lines := c.probe(consumer, "get", "-n", "2", "http://"+c.plain("retired")); slices.Contains(lines, consumer+"/web-0") {
		t.Errorf("the retired pod answers: %q", lines)
	}
	start()
	if _, err := lab.Rollout(within(t, 3*time.Minute), consumer, gateways); err != nil {
		t.Fatal(err)
	}
	for _, name := range names { // a bound Service would stop the uninstall
		c.kubectl(consumer, "delete", "service", name)
	}
	awaitReady(t, consumer)
	allReachableNow(t)
}
