//go:build e2ekind

package kind_test

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/kind"
)

// clientsOnly allows the namespace of the shared client pods, in two of the three clusters.
const clientsOnly = `apiVersion: federation.causeway.dev/v1alpha1
kind: AccessPolicy
metadata: {name: clients-only}
spec:
  callerHeader: true
  allow:
  - clusters: [` + consumer + `, ` + lost + `]
    callers: [{namespace: ` + clients + `}]
`

// accessPolicy shows that gateways know real pods by their addresses, behind kube-proxy and with the
// chart's RBAC and NetworkPolicies. The pods "mirror" and "neighbour" are callers of another namespace.
func accessPolicy(t *testing.T) {
	c := newCase(t, "access")
	t.Cleanup(func() { // also after a failure, for later chapters run images that know no policies
		if _, err := lab.Kubectl(context.WithoutCancel(t.Context()), lost, "--namespace", c.namespace, "delete", "accesspolicy", "clients-only", "--ignore-not-found", "--timeout=60s"); err != nil {
			t.Error(err)
		}
	})
	c.apply(lost, service("api", "selector: {app: mirror}, ports: [{name: web, port: 80, targetPort: http, appProtocol: http}]")+serviceExport("api")+
		service("raw", "selector: {app: mirror}, ports: [{name: web, port: 80, targetPort: http}]")+serviceExport("raw"))
	others := map[string]kind.Pod{lost: {Name: "mirror", App: "mirror", Mirror: true}, consumer: {Name: "neighbour", App: "neighbour"}}
	ctx := within(t, 90*time.Second)
	inEveryCluster(t, func(cluster string) error {
		if pod, ok := others[cluster]; ok {
			return lab.StartPods(ctx, cluster, c.namespace, pod)
		}
		return nil
	})
	api, raw := "http://"+c.imported("api"), "http://"+c.imported("raw")
	mirrored := func(line string) bool { return strings.HasPrefix(line, "GET / ") }
	for _, url := range []string{api, raw} {
		c.awaitFrom(consumer, c.namespace, "neighbour", "an answer without a policy", mirrored, url)
	}
	awaitOutput(t, backup, "api raw", "--namespace", c.namespace, "get", "serviceimports", "--output", "jsonpath={.items[*].metadata.name}")

	c.apply(lost, clientsOnly)
	closed := func(line string) bool {
		return strings.HasPrefix(line, "error: ") && (strings.Contains(line, "reset by peer") || strings.Contains(line, "EOF") ||
			strings.Contains(line, "broken pipe") || strings.Contains(line, "closed"))
	}
	for cluster, other := range others {
		header := fmt.Sprintf(`Causeway-Caller: cluster=%q, namespace=%q, serviceaccount="default"`, cluster, clients)
		named := func(line string) bool { return strings.Contains(line, header) && !strings.Contains(line, "forged") }
		c.awaitFrom(cluster, clients, "client", "the caller in a header", named, "-header", "Causeway-Caller: forged", api)
		c.awaitFrom(cluster, clients, "client", "an answer", mirrored, raw)
		c.awaitFrom(cluster, c.namespace, other.Name, "a 403", hasStatus("403"), api)
		c.awaitFrom(cluster, c.namespace, other.Name, "a closed connection", closed, raw)
	}
	awaitOutput(t, backup, "", "--namespace", c.namespace, "get", "serviceimports", "--output", "jsonpath={.items[*].metadata.name}")
	standbyAndIsolation(c, api)
	for _, cluster := range []string{lost, backup} {
		c.kubectl(cluster, "delete", "serviceexports", "--all", "--wait=false")
	}
}

// standbyAndIsolation exports the service from a second cluster, which has no AccessPolicy, and then isolates its pod.
func standbyAndIsolation(c testCase, url string) {
	noError(c.t, lab.StartPods(within(c.t, 90*time.Second), backup, c.namespace, kind.Pod{Name: "mirror", App: "mirror", Mirror: true}))
	c.apply(backup, service("api", "selector: {app: mirror}, ports: [{name: web, port: 80, targetPort: http, appProtocol: http}]")+serviceExport("api"))
	c.awaitAccess(backup, "api", "Enforced")
	c.kubectl(lost, "delete", "serviceexport", "api")
	named := func(line string) bool {
		return strings.Contains(line, "Causeway-Caller: cluster=") && !strings.Contains(line, "forged")
	}
	c.awaitFrom(consumer, clients, "client", "the standby's answer", named, "-header", "Causeway-Caller: forged", url)
	c.awaitFrom(consumer, c.namespace, "neighbour", "a 403 of the standby", hasStatus("403"), url)

	c.apply(backup, "apiVersion: networking.k8s.io/v1\nkind: NetworkPolicy\nmetadata: {name: deny}\nspec: {podSelector: {}}\n")
	c.awaitAccess(backup, "api", "PodsIsolated")
	awaitOutput(c.t, consumer, "raw", "--namespace", c.namespace, "get", "serviceimports", "--output", "jsonpath={.items[*].metadata.name}")
}

// awaitAccess waits for the reason of an export's condition AccessEnforced. An empty one waits until the condition is gone.
func (c testCase) awaitAccess(cluster, export, reason string) {
	c.t.Helper()
	awaitOutput(c.t, cluster, reason, "--namespace", c.namespace, "get", "serviceexport", export,
		"--output", `jsonpath={.status.conditions[?(@.type=="federation.causeway.dev/AccessEnforced")].reason}`)
}

// awaitFrom repeats six GETs from a pod, which pass both gateways as a rule, until ok holds for each. It outlasts the delay
// after which a deleted policy opens a service.
func (c testCase) awaitFrom(cluster, namespace, pod, what string, ok func(line string) bool, args ...string) {
	c.t.Helper()
	err := kind.Await(within(c.t, 2*time.Minute), fmt.Sprintf("%s from %q in %s/%s of %s", what, args, namespace, pod, cluster), func(ctx context.Context) error {
		lines, err := lab.Probe(ctx, cluster, namespace, pod, append([]string{"get", "-n", "6"}, args...)...)
		for _, line := range lines {
			if err == nil && !ok(line) {
				return fmt.Errorf("got %q", distinct(lines))
			}
		}
		return err
	})
	if err != nil {
		c.t.Fatal(err)
	}
}
