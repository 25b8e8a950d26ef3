//go:build e2ekind

package kind_test

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/kind"
	"github.com/causeway-mesh/causeway/e2e/load"
)

const (
	// postEvery is the interval of each load, and frozenPosts how many requests it makes while a node is frozen.
	postEvery, frozenPosts = 100 * time.Millisecond, 200
	// maxDisturbance bounds the time from the first request that fails or takes over a second to the last.
	maxDisturbance = 2 * time.Second

	httpSpec = "selector: {app: %s}, ports: [{name: web, port: 80, targetPort: http, appProtocol: http}]"
	tcpSpec  = "selector: {app: %s}, ports: [{name: web, port: 80, targetPort: http}]"
)

// nodesStory loses and drains the nodes of the consumer's cluster, which calls the first region and is called by it.
func nodesStory(t *testing.T) {
	if layout() != nodesLayout {
		t.Skip("it needs a cluster with workers: make e2e-kind RUN=Nodes")
	}
	playStory(t,
		chapter{"TwoClustersCallEachOther", nodesInstall},
		chapter{"AGatewaysNodeDies", func(t *testing.T) { callersNodeDies(t, "gateway", false) }},
		chapter{"TheLeadersNodeDies", func(t *testing.T) { callersNodeDies(t, "leader", true) }},
		chapter{"AServingNodeDies", servingNodeDies},
		chapter{"EveryNodeIsDrained", drainNodes},
	)
}

func nodesInstall(t *testing.T) {
	kubectl(t, consumer, "uncordon", "--selector", "kubernetes.io/hostname") // after a run that failed
	slowDownDNS(t)
	federate(t, []string{consumer}, "--set", "gateway.shutdownDelaySeconds=15")
	s := shop(t)
	s.start(lost, kind.Pod{Name: "far", App: "far"})
	s.export(lost, "far", fmt.Sprintf(tcpSpec, "far"))
	s.awaitImport(consumer, "far")
	ctl(t, consumer, "bind shop/far")
}

// slowDownDNS lets the consumer's CoreDNS stop as docs/reference/resilience.md asks. While pods start on every node of one
// machine, kube-proxy takes up to 10 s to follow a change.
func slowDownDNS(t *testing.T) {
	t.Helper()
	corefile := kubectl(t, consumer, "--namespace", "kube-system", "get", "configmap", "coredns", "--output", "jsonpath={.data.Corefile}")
	kubectl(t, consumer, "--namespace", "kube-system", "patch", "configmap", "coredns", "--patch",
		fmt.Sprintf(`{"data": {"Corefile": %q}}`, strings.Replace(corefile, "lameduck 5s", "lameduck 25s", 1)))
	// kube-proxy keeps the UDP flows to a stopping pod until its readiness probe fails, which takes kubeadm's CoreDNS
	// 30 s. If it exits before that, a query from the source port of such a flow is lost, whatever name it asks for.
	kubectl(t, consumer, "--namespace", "kube-system", "patch", "deployment", "coredns", "--patch",
		`{"spec":{"template":{"spec":{"containers":[{"name":"coredns","readinessProbe":{"periodSeconds":2}}]}}}}`)
	kubectl(t, consumer, "--namespace", "kube-system", "rollout", "status", "deployment/coredns", "--timeout=120s", "--request-timeout=0")
}

func (c testCase) awaitImport(cluster, name string) {
	c.t.Helper()
	awaitOutput(c.t, cluster, "True", "--namespace", c.namespace, "get", "serviceimport", name, "--output", `jsonpath={.status.conditions[?(@.type=="Ready")].status}`)
}

// settled waits until each worker runs a ready operator and a gateway that takes clients, and returns the
// leader's node and the other one.
func settled(t *testing.T) (leaders, other string) {
	t.Helper()
	system := testCase{t: t, namespace: "causeway-system"}
	ready := func(app, field string) []string {
		return slices.Sorted(strings.FieldsSeq(system.kubectl(consumer, "get", "pods", "--selector", "app.kubernetes.io/name=causeway-"+app,
			"--output", `jsonpath={.items[?(@.status.containerStatuses[0].ready==true)]`+field+`}`)))
	}
	awaitNil(t, "an operator and a gateway on each worker", func() error {
		nodes := ready("gateway", ".spec.nodeName")
		inUse := slices.Sorted(strings.FieldsSeq(shop(t).kubectl(consumer, "get", "endpointslice", "far-causeway-ipv4",
			"--output", "jsonpath={.endpoints[?(@.conditions.ready==true)].addresses[0]}")))
		if len(distinct(nodes)) != 2 || !slices.Equal(nodes, ready("operator", ".spec.nodeName")) || !slices.Equal(inUse, ready("gateway", ".status.podIP")) {
			return fmt.Errorf("gateways run on %v, and %v take clients", nodes, inUse)
		}
		holder, _, _ := strings.Cut(system.kubectl(consumer, "get", "leases", "--output", "jsonpath={.items[0].spec.holderIdentity}"), "_")
		if holder == "" {
			return fmt.Errorf("no operator of %s leads", consumer)
		}
		leaders = system.kubectl(consumer, "get", "pod", holder, "--output", "jsonpath={.spec.nodeName}")
		other = nodes[1-slices.Index(nodes, leaders)]
		return nil
	})
	return leaders, other
}

// posts calls a host from one cluster until the test ends, and waits until the other one answers.
func posts(t *testing.T, from, name, host string) *kind.Load {
	t.Helper()
	l, err := lab.StartPosts(within(t, 2*time.Minute), from, name, "http://"+host, postEvery)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = l.Stop(context.WithoutCancel(t.Context())) })
	if err := l.AwaitServedBy(within(t, time.Minute), peerOf(from), 30); err != nil {
		t.Fatal(err)
	}
	return l
}

// clusterSetIP keeps DNS out of a measurement: its pods are on the workers too, and Kubernetes needs most of a minute to notice their loss.
func clusterSetIP(t *testing.T, cluster, name string) string {
	t.Helper()
	shop(t).awaitImport(cluster, name)
	return shop(t).kubectl(cluster, "get", "serviceimport", name, "--output", "jsonpath={.spec.ips[0]}")
}

// freezeNode keeps a node frozen for frozenPosts requests of each load, and judges them.
func freezeNode(t *testing.T, node string, loads map[string]*kind.Load) {
	t.Helper()
	begin := time.Now().Add(-time.Second)
	if err := kind.SetFrozen(t.Context(), node, true); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = kind.SetFrozen(context.WithoutCancel(t.Context()), node, false) }()
	for name, l := range loads {
		var results []load.Result
		awaitNil(t, "the requests of "+name, func() error {
			if results = since(t, l, name, begin); len(results) < frozenPosts {
				return fmt.Errorf("%d have ended", len(results))
			}
			return nil
		})
		var bad []time.Time
		for _, r := range results {
			if r.Err != nil || r.Latency > time.Second {
				bad = append(bad, r.Scheduled)
			}
		}
		var disturbance time.Duration
		if len(bad) > 0 {
			disturbance = slices.MaxFunc(bad, time.Time.Compare).Sub(slices.MinFunc(bad, time.Time.Compare))
		}
		figure(t, name+"_failed_requests", float64(load.Failed(results)), "count")
		figure(t, name+"_disturbed_s", disturbance.Seconds(), "s")
		if disturbance > maxDisturbance {
			t.Errorf("%s: %d requests failed or took over a second, during %s; want at most %s", name, len(bad), disturbance, maxDisturbance)
		}
	}
}

func callersNodeDies(t *testing.T, name string, leads bool) {
	name = "node-of-" + name
	loads := map[string]*kind.Load{
		name:            posts(t, consumer, name, clusterSetIP(t, consumer, "far")),
		name + "-bound": posts(t, consumer, name+"-bound", shop(t).kubectl(consumer, "get", "service", "far", "--output", "jsonpath={.spec.clusterIP}")),
	}
	node, other := settled(t)
	if !leads {
		node = other
	}
	freezeNode(t, node, loads)
}

func servingNodeDies(t *testing.T) {
	s := shop(t)
	leaders, other := settled(t)
	s.start(consumer, kind.Pod{Name: "spread-0", App: "spread", Node: leaders}, kind.Pod{Name: "spread-1", App: "spread", Node: other})
	s.export(consumer, "spread", fmt.Sprintf(tcpSpec, "spread"))
	s.export(consumer, "spread-http", fmt.Sprintf(httpSpec, "spread"))
	tcp := posts(t, lost, "node-of-pod-tcp", clusterSetIP(t, lost, "spread"))
	http := posts(t, lost, "node-of-pod-http", clusterSetIP(t, lost, "spread-http"))
	freezeNode(t, other, map[string]*kind.Load{"node-of-pod-tcp": tcp, "node-of-pod-http": http})
	settled(t)
	s.kubectl(consumer, "delete", "serviceexports,services", "spread", "spread-http")
	s.kubectl(consumer, "delete", "pods", "--selector", "app=spread")
}

// drainNodes calls by name, in both directions.
func drainNodes(t *testing.T) {
	s := shop(t)
	if err := startLingering(t, consumer); err != nil {
		t.Fatal(err)
	}
	s.kubectl(consumer, "create", "poddisruptionbudget", "checkout", "--selector", "app=checkout", "--min-available", "1")
	s.export(consumer, "checkout", fmt.Sprintf(tcpSpec, "checkout"))
	s.awaitImport(lost, "checkout")
	loads := map[string]*kind.Load{
		"node-drain-out": posts(t, consumer, "node-drain-out", s.imported("far")),
		"node-drain-in":  posts(t, lost, "node-drain-in", s.imported("checkout")),
	}
	begin := time.Now()
	leaders, other := settled(t)
	for _, node := range []string{leaders, other, kind.Node(consumer)} {
		kubectl(t, consumer, "drain", node, "--ignore-daemonsets", "--delete-emptydir-data", "--pod-selector", "app!=node-drain-out", "--timeout=5m", "--request-timeout=0")
		kubectl(t, consumer, "uncordon", node)
	}
	if _, err := lab.Rollout(t.Context(), consumer, "statefulset/causeway-gateway"); err != nil {
		t.Fatal(err)
	}
	for name, l := range loads {
		noneFailed(t, name, since(t, l, name, begin))
	}
}
