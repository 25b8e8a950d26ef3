//go:build e2ekind

package kind_test

import (
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/e2e/kind"
)

// promotion fences a service that has a pod in two clusters, and moves it.
func promotion(t *testing.T) {
	c := newCase(t, "promotion")
	url, service := "http://"+c.imported("web"), c.namespace+"/web"
	for _, cluster := range []string{lost, backup} {
		c.start(cluster, kind.Pod{Name: "web", App: "web"})
		c.export(cluster, "web", webSpec)
	}
	c.eventually(backup, backup+"/web", "get", url)
	c.apply(backup, "apiVersion: federation.causeway.dev/v1alpha1\nkind: RoutingPolicy\nmetadata: {name: web, namespace: "+c.namespace+"}\n"+
		"spec: {targetRefs: [{name: web}], active: {cluster: "+lost+", lease: 20s}}")
	c.kubectl(backup, "wait", "routingpolicy/web", "--for=jsonpath={.status.active.phase}=Open", "--timeout=1m")
	c.eventually(backup, lost+"/web", "get", "-n", "5", url)
	refused(t, backup, "drain cluster "+lost, "causewayctl promote "+service)

	says(t, ctl(t, backup, "promote "+service+" --pause --to", backup), "no cluster serves")
	c.await(lost, "nothing but refusals", func(lines []string) bool {
		return len(lines) == 5 && strings.Count(strings.Join(lines, "\n"), "error: ") == len(lines)
	}, "get", "-n", "5", url)
	says(t, ctl(t, backup, "promote "+service+" --to", backup), "is open in "+backup)
	c.eventually(lost, backup+"/web", "get", "-n", "5", url)

	c.kubectl(backup, "delete", "routingpolicy", "web")
	c.eventually(lost, lost+"/web", "get", "-n", "5", url)
}
