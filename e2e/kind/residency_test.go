//go:build e2ekind

package kind_test

import (
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/kind"
)

const notInTheStandby = `apiVersion: federation.causeway.dev/v1alpha1
kind: RoutingPolicy
metadata: {name: personal}
spec: {targetSelector: {matchLabels: {data: personal}}, residency: {deniedRegions: [` + backup + `]}}
`

// residencyFailsClosed denies the standby's region, first by a label of the other export and then by its annotation.
func residencyFailsClosed(t *testing.T) {
	c := newCase(t, "residency")
	objects := service("api", "selector: {app: api}, ports: [{name: web, port: 80, targetPort: http, appProtocol: http}]") + serviceExport("api")
	for _, cluster := range []string{backup, lost} {
		noError(t, lab.StartPods(within(t, 90*time.Second), cluster, c.namespace, kind.Pod{Name: "api", App: "api"}))
		c.apply(cluster, objects)
	}
	url := "http://" + c.imported("api")
	from := func(cluster string) func(string) bool {
		return func(line string) bool { return strings.Contains(line, cluster+"/api") }
	}
	exporters := func(want string) {
		awaitOutput(t, consumer, want, "--namespace", c.namespace, "get", "serviceimport", "api", "--output", "jsonpath={.status.clusters[*].cluster}")
	}
	c.kubectl(lost, "label", "serviceexport", "api", "data=personal")
	c.apply(lost, notInTheStandby)
	c.kubectl(lost, "wait", "routingpolicy/personal", "--for=condition=Ready", "--timeout=60s")
	c.awaitFrom(consumer, clients, "client", "the allowed region", from(lost), url)

	c.kubectl(lost, "delete", "service", "api")
	exporters(backup)
	c.awaitFrom(consumer, clients, "client", "no answer of the denied region", func(line string) bool { return !from(backup)(line) }, url)
	c.kubectl(lost, "delete", "routingpolicy", "personal", "--timeout=60s")
	c.awaitFrom(consumer, clients, "client", "the standby, without the rule", from(backup), url)

	c.apply(lost, objects)
	c.kubectl(lost, "annotate", "serviceexport", "api", "federation.causeway.dev/denied-regions="+backup)
	for _, cluster := range []string{lost, backup} {
		awaitOutput(t, cluster, "ResidencyConflict", "--namespace", c.namespace, "get", "serviceexport", "api", "--output", `jsonpath={.status.conditions[?(@.type=="Conflict")].reason}`)
	}
	for _, cluster := range []string{lost, backup} {
		c.kubectl(cluster, "delete", "serviceexports", "--all", "--wait=false")
	}
}
