//go:build e2ekind

package kind_test

import (
	"context"
	"regexp"
	"testing"

	"github.com/causeway-mesh/causeway/e2e/kind"
)

const namespacePolicy = `apiVersion: federation.causeway.dev/v1alpha1
kind: RoutingPolicy
metadata: {name: platform}
spec:
  targetSelector: {}
  failback: {mode: Manual, after: 5s}
  spill: {dwell: 1s, ramp: 1s}
`

// inheritedSettings gives a service its order in the federation's defaults, manual failback in its namespace's policy, and a
// timeout in its own. Without the order, the callers in us-east would stay there.
func inheritedSettings(t *testing.T) {
	c, pod := newCase(t, "inherit"), kind.Pod{Name: "web", App: "web"}
	for _, cluster := range []string{lost, backup} {
		c.start(cluster, pod)
		c.export(cluster, "bounded", "selector: {app: web}, ports: [{name: web, port: 80, targetPort: http, appProtocol: http}]")
	}
	url, service := "http://"+c.imported("bounded"), c.namespace+"/bounded"
	c.eventually(lost, lost+"/web", "get", "-n", "10", url)

	t.Cleanup(func() { // also after a failure, for later chapters list the policies in force
		for _, args := range [][]string{
			{"patch", "meshfederation", "demo", "--type=merge", "--patch", `{"spec":{"defaults":null}}`},
			{"--namespace", c.namespace, "delete", "routingpolicies", "--all", "--timeout=60s"},
		} {
			if _, err := lab.Kubectl(context.WithoutCancel(t.Context()), consumer, args...); err != nil {
				t.Error(err)
			}
		}
	})
	kubectl(t, consumer, "patch", "meshfederation", "demo", "--type=merge", "--patch", `{"spec":{"defaults":{"regions":["us-west","us-east"]}}}`)
	c.apply(consumer, namespacePolicy+"---\n"+timeoutPolicy)
	c.await(lost, "a 504", func(lines []string) bool { return hasStatus("504")(lines[0]) }, "get", url+"/slow?ms=1000")
	c.eventually(lost, backup+"/web", "get", "-n", "10", url)
	text := ctl(t, lost, "explain --verbose "+service)
	for _, row := range []string{`order +regions us-west, us-east +\S+/MeshFederation`, `failback +manual .*/platform`, `http.timeout +HTTP timeout 500ms +\S+/bounded`} {
		if !regexp.MustCompile(row).MatchString(text) {
			t.Errorf("explain lacks %q:\n%s", row, text)
		}
	}

	c.kubectl(backup, "delete", "pod", "web")
	ctlIn(lost).Await(t, "explain "+service, "causewayctl failback "+service)
	c.start(backup, pod)
	ctlIn(lost).Await(t, "explain "+service, "goes to us-east", " Held ")
	c.expect(lost, lost+"/web", "get", "-n", "40", "-pause", "100ms", url) // for longer than the dwell time and the ramp
	ctl(t, consumer, "failback "+service)
	c.eventually(lost, backup+"/web", "get", "-n", "10", url)
}
