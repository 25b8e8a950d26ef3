//go:build e2ekind

package kind_test

import (
	"strings"
	"testing"
	"time"
)

// outlastKubeProxy gives a cluster's gateways a longer shutdown delay, which those of release 0.3.0 and earlier do not extend
// while clients still come. While pods start in three clusters on two cores, a change of an EndpointSlice
// takes up to 10 s to reach iptables.
func outlastKubeProxy(t *testing.T, cluster string) {
	t.Helper()
	const gateways, delay = "statefulset/causeway-gateway", "--shutdown-delay=15s"
	args := kubectl(t, cluster, "--namespace", "causeway-system", "get", gateways, "--output", "jsonpath={.spec.template.spec.containers[0].args}")
	if !strings.Contains(args, delay) { // the last one counts
		kubectl(t, cluster, "--namespace", "causeway-system", "patch", gateways, "--type", "json", "--patch",
			`[{"op":"add","path":"/spec/template/spec/containers/0/args/-","value":"`+delay+`"}]`)
	}
	if _, err := lab.Rollout(within(t, 3*time.Minute), cluster, gateways); err != nil {
		t.Fatal(err)
	}
}
