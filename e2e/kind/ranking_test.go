//go:build e2ekind

package kind_test

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/kind"
)

// checkedPorts have affinity, so that only the health check moves their calls.
const checkedPorts = "sessionAffinity: ClientIP, ports: [{name: web, port: 80, targetPort: 8080}]"

// rankingStory lets a failing health check meet drains and a relay. The consumer's pod web fails it throughout.
func rankingStory(t *testing.T) {
	playStory(t,
		chapter{"APodFailsItsCheck", rankingInstall},
		chapter{"ADrainedClusterPrecedesIt", drainBesideFailing},
		chapter{"ADrainedZonePrecedesIt", drainZoneBesideFailing},
		chapter{"ARelayedClusterPrecedesIt", relayBesideFailing},
	)
}

func (c testCase) exportChecked(cluster, name, spec string) {
	c.t.Helper()
	c.export(cluster, name, spec)
	c.kubectl(cluster, "annotate", "serviceexport", name, "federation.causeway.dev/health-check=HTTP")
}

// awaitPodBehind waits until a pod answers ten of the consumer's calls in a row.
func awaitPodBehind(t *testing.T, host, pod string) {
	t.Helper()
	err := kind.Await(within(t, 2*time.Minute), pod+" behind "+host, func(ctx context.Context) error {
		lines, err := lab.Probe(ctx, consumer, "shop", "spare", "get", "-n", "10", "http://"+host)
		if err == nil && !only(lines, pod) {
			err = fmt.Errorf("got %q", lines)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
}

func rankingInstall(t *testing.T) {
	federate(t, []string{backup, consumer})
	kubectl(t, lost, "patch", "meshfederation", "demo", "--type=merge", "--patch", `{"spec":{"gateway":{"transit":true}}}`)
	s := shop(t)
	s.start(consumer, kind.Pod{Name: "spare", App: "spare"})
	for _, cluster := range []string{backup, consumer} {
		s.start(cluster, kind.Pod{Name: "web", App: "web"})
		s.exportChecked(cluster, "web", "selector: {app: web}, "+checkedPorts)
	}
	awaitPodBehind(t, s.imported("web"), consumer+"/web")
	lines, err := lab.Probe(t.Context(), consumer, "shop", "web", "get", "http://127.0.0.1:8080/hang")
	story.Contains(t, must(t, lines, err)[0], "done")
	ctlIn(consumer).Await(t, "explain shop/web", "fail the health check in "+consumer+", 0 % in "+backup)
	awaitPodBehind(t, s.imported("web"), backup+"/web")
}

func drainBesideFailing(t *testing.T) {
	ctlIn(lost).Fails(t, "drain cluster "+backup, "shop/web fails its health check in "+consumer)
	ctl(t, lost, "drain cluster --force", backup)
	ctlIn(consumer).Await(t, "explain --verbose shop/web", "drained by")
	ctlIn(consumer).Await(t, "explain shop/web", "fail the health check in "+consumer+", 0 % in "+backup)
	awaitPodBehind(t, shop(t).imported("web"), backup+"/web")
	ctl(t, lost, "undrain cluster", backup)
}

// drainZoneBesideFailing writes the slice itself, because each cluster has one node.
func drainZoneBesideFailing(t *testing.T) {
	s := shop(t)
	ip := func(pod string) string {
		return s.kubectl(consumer, "get", "pod", pod, "--output", "jsonpath={.status.podIP}")
	}
	s.apply(consumer, fmt.Sprintf(`---
{apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: {name: zonal, labels: {kubernetes.io/service-name: zonal}},
  addressType: IPv4, ports: [{name: web, port: 8080}], endpoints: [{addresses: [%s], zone: zone-a}, {addresses: [%s], zone: zone-b}]}`, ip("spare"), ip("web")))
	s.exportChecked(consumer, "zonal", checkedPorts)
	ctlIn(consumer).Await(t, "explain --verbose shop/zonal", "50 % fail the health check")
	ctl(t, lost, "drain zone zone-a --force")
	ctlIn(consumer).Await(t, "explain --verbose shop/zonal", "0 of 2 endpoints ready")
	awaitPodBehind(t, s.imported("zonal"), consumer+"/spare")
	ctl(t, lost, "undrain zone zone-a")
}

func relayBesideFailing(t *testing.T) {
	s := shop(t)
	for cluster, peer := range map[string]string{backup: consumer, consumer: backup} {
		s.start(cluster, kind.Pod{Name: "db-0", App: "pods"})
		s.export(cluster, "pods", "clusterIP: None, selector: {app: pods}, ports: [{name: web, port: 8080}]")
		address := kubectl(t, peer, "get", "nodes", "--output", `jsonpath={.items[0].status.addresses[?(@.type=="InternalIP")].address}`)
		rule := func(action string) {
			if _, err := lab.Exec(context.WithoutCancel(t.Context()), cluster, "iptables", "-t", "mangle", action, "PREROUTING", "-s", address, "-j", "DROP"); err != nil {
				t.Error(err)
			}
		}
		rule("-I")
		t.Cleanup(func() { rule("-D") })
	}
	ctlIn(consumer).Await(t, "explain --verbose shop/web", "via "+lost)
	awaitPodBehind(t, s.imported("web"), backup+"/web")
	awaitPodBehind(t, "db-0."+backup+"."+s.imported("pods")+":8080", backup+"/db-0")
	text, err := lab.Ctl(t.Context(), consumer, "", "simulate", "--lose", "cluster="+lost) // its exit code says the same
	story.Contains(t, fmt.Sprint(text, err), "no cluster is left to serve "+consumer)
}
