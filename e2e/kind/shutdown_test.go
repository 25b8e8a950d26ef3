//go:build e2ekind

package kind_test

import (
	"context"
	"strings"
	"testing"
	"time"
)

// outlastKubeProxy gives a cluster's gateways a longer shutdown delay, which those of the previous release do not extend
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

// dnsOutlastsKubeProxy deletes each of our DNS servers while kube-proxy stands still. The cluster's DNS keeps its
// sockets, so its queries go to the stopping server until kube-proxy has seen that it is unready.
func dnsOutlastsKubeProxy(t *testing.T) {
	const name, pause = "dns-stops", 20 * time.Second // 4 to 6 s until the server is unready, and about 15 more
	signal := func(name string) {
		if _, err := lab.Exec(context.WithoutCancel(t.Context()), lost, "pkill", "--signal", name, "--exact", "kube-proxy"); err != nil {
			t.Fatal(err)
		}
	}
	defer signal("CONT")
	system := testCase{t: t, namespace: "causeway-system"}
	l := posts(t, lost, name, shop(t).imported("checkout"))
	begin := time.Now()
	for pod := range strings.FieldsSeq(system.kubectl(lost, "get", "pods", "--selector", "app.kubernetes.io/name=causeway-dns", "--output", "name")) {
		signal("STOP")
		system.kubectl(lost, "delete", pod, "--wait=false")
		<-time.After(pause) // the fault's length
		signal("CONT")
		system.kubectl(lost, "wait", pod, "--for=delete", "--timeout=60s", "--request-timeout=0")
		if err := l.AwaitServedBy(within(t, time.Minute), consumer, 30); err != nil {
			t.Fatal(err)
		}
	}
	noneFailed(t, name, since(t, l, name, begin))
}
