//go:build e2ekind

package kind_test

import (
	"context"
	"fmt"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/kind"
)

// eksRules are the default rules of the node security group in Terraform's EKS module, for a worker of kind.
// $0 is the address of the control plane.
const eksRules = `iptables-restore --wait --noflush <<END
*mangle
:EKS - [0:0]
-A EKS -s $0 -p tcp -m multiport --dports 443,4443,6443,8443,9443,10250,10251 -j RETURN
-A EKS -s $0 -j DROP
-A EKS -p tcp --dport 1025:65535 -j RETURN
-A EKS -p tcp --dport 53 -j RETURN
-A EKS -p udp --dport 53 -j RETURN
-A EKS -j DROP
-I PREROUTING -i eth0 -m conntrack --ctstate NEW -j EKS
COMMIT
END`

const (
	namesResolve    = "query: the operator's pod resolves clusterset.local"
	noUDP           = "over TCP, but not over UDP"
	gatewaysReached = "the gateways' ports for imports (2 tried)"
	udpToOurDNS     = "FORWARD -p udp --dport 1053"
)

// TestFirewall is the README's first day in a cluster whose workers have eksRules.
func TestFirewall(t *testing.T) {
	if workers() == 0 {
		t.Skip("it needs a cluster with workers: make e2e-kind RUN=Firewall")
	}
	closeWorkers(t)
	var calls *kind.Load
	playStory(t,
		chapter{"TwoClustersFederate", federateBehindFirewall},
		chapter{"ANameResolvesOnAWorker", func(c *testing.T) {
			var err error
			calls, err = lab.StartPostsOn(within(c, 2*time.Minute), consumer, kind.Prefix+consumer+"-worker", "firewall", checkoutURL, postEvery)
			story.Must(c, err)
			t.Cleanup(func() { _ = calls.Stop(context.WithoutCancel(t.Context())) })
			story.Must(c, calls.AwaitServedBy(within(c, time.Minute), lost, 10))
			begin := time.Now()
			story.Must(c, calls.AwaitServedBy(within(c, time.Minute), lost, 50))
			noneFailed(c, "firewall", since(c, calls, "firewall", begin))
		}},
		chapter{"TheCommandsReachThePods", commandsPassFirewall},
		chapter{"ABoundServiceNamesTheGateways", boundServiceNamesGateways},
		chapter{"CheckNamesTheMissingRules", checkNamesMissingRules},
		chapter{"AnOldRuleIsUpdatedBehindAFirewall", func(t *testing.T) { firewallOnOneNode(t, lost) }},
		chapter{"ARegionIsDrained", func(t *testing.T) {
			ctl(t, lost, "drain cluster "+lost)
			story.Must(t, calls.AwaitServedBy(within(t, 2*time.Minute), consumer, 10))
			ctl(t, lost, "undrain cluster "+lost)
			story.Must(t, calls.AwaitServedBy(within(t, 2*time.Minute), lost, 10))
		}},
		chapter{"ARegionIsLost", func(t *testing.T) {
			story.Must(t, kind.SetFrozen(t.Context(), kind.Node(lost), true))
			defer func() { _ = kind.SetFrozen(context.WithoutCancel(t.Context()), kind.Node(lost), false) }()
			story.Must(t, calls.AwaitServedBy(within(t, time.Minute), consumer, 10))
		}},
	)
}

func inNode(ctx context.Context, node, script string, args ...string) error {
	if text, err := exec.CommandContext(ctx, "docker", append([]string{"exec", node, "sh", "-ec", script}, args...)...).CombinedOutput(); err != nil { //nolint:gosec // the suite's own node
		return fmt.Errorf("in %s: %w: %s", node, err, text)
	}
	return nil
}

// closeWorkers gives the consumer's workers eksRules until the test ends.
func closeWorkers(t *testing.T) {
	t.Helper()
	controlPlane := strings.Fields(kubectl(t, consumer, "get", "node", kind.Node(consumer), "--output", `jsonpath={.status.addresses[?(@.type=="InternalIP")].address}`))[0]
	for node := range strings.FieldsSeq(kubectl(t, consumer, "get", "nodes", "--selector", "!node-role.kubernetes.io/control-plane", "--output", "jsonpath={.items[*].metadata.name}")) {
		story.Must(t, inNode(t.Context(), node, eksRules, controlPlane))
		t.Cleanup(func() {
			story.Must(t, inNode(context.WithoutCancel(t.Context()), node, "iptables --wait -t mangle -D PREROUTING -i eth0 -m conntrack --ctstate NEW -j EKS"))
		})
	}
}

// federateBehindFirewall makes the consumer an author too, so that its commands preview a drain.
func federateBehindFirewall(t *testing.T) {
	federate(t, []string{consumer})
	for _, cluster := range []string{lost, consumer} {
		shop(t).start(cluster, kind.Pod{Name: "checkout", App: "checkout"})
		shop(t).apply(cluster, service("checkout", fmt.Sprintf(httpSpec, "checkout")))
		ctl(t, cluster, "export shop/checkout")
	}
	shop(t).apply(lost, strings.Replace(checkoutPolicy, backup+", ", "", 1))
	ctl(t, lost, "authors add "+consumer)
}

func leadingOperator(t *testing.T, cluster string) string {
	t.Helper()
	pod, _, _ := strings.Cut(kubectl(t, cluster, system, "get", "lease", "causeway-operator", "--output", "jsonpath={.spec.holderIdentity}"), "_")
	return pod
}

func commandsPassFirewall(t *testing.T) {
	health := "/api/v1/namespaces/causeway-system/pods/" + leadingOperator(t, consumer) + ":8080/proxy/healthz"
	if _, err := lab.Kubectl(t.Context(), consumer, "get", "--raw", health, "--request-timeout=2s"); err == nil {
		t.Fatal("the API server reaches the operator's port: the run is invalid")
	}
	for _, cluster := range []string{lost, consumer} {
		begin := time.Now()
		ctlIn(cluster).Run(t, "status", lost, consumer)
		figure(t, "firewall_status_"+cluster+"_ms", float64(time.Since(begin).Milliseconds()), "ms")
	}
	ctlIn(consumer).Run(t, "explain shop/checkout", lost)
	ctlIn(consumer).Run(t, "simulate --lose region="+lost, "shop/checkout")
	ctlIn(consumer).Await(t, "check", namesResolve, noUDP, "admit UDP between all nodes to ports 20000 to 29999")
}

func boundServiceNamesGateways(t *testing.T) {
	shop(t).kubectl(consumer, "annotate", "--overwrite", "service", "checkout", "federation.causeway.dev/name-gateways=true")
	ctl(t, consumer, "bind shop/checkout")
	for line := range strings.Lines(kubectl(t, consumer, system, "get", "pods", "--selector", "app.kubernetes.io/name=causeway-gateway",
		"--output", `jsonpath={range .items[*]}{.status.podIP} {.metadata.namespace}/{.metadata.name} {.spec.nodeName}{"\n"}{end}`)) {
		story.Contains(t, shop(t).kubectl(consumer, "get", "endpointslice", "checkout-causeway-ipv4",
			"--output", `jsonpath={range .endpoints[*]}{.addresses[0]} {.targetRef.namespace}/{.targetRef.name} {.nodeName}{"\n"}{end}`), strings.TrimSpace(line))
	}
}

// dropping has a cluster's only node drop the packets that an iptables rule matches, while f runs.
func dropping(t *testing.T, cluster, rule string, f func()) {
	t.Helper()
	story.Must(t, inNode(t.Context(), kind.Node(cluster), "iptables --wait -t mangle -I "+rule+" -j DROP"))
	defer func() {
		story.Must(t, inNode(context.WithoutCancel(t.Context()), kind.Node(cluster), "iptables --wait -t mangle -D "+rule+" -j DROP"))
	}()
	f()
}

// replaceClusterDNS has the cluster's DNS load its Corefile now. It does not wait for the old pods to end.
func replaceClusterDNS(t *testing.T, cluster string) {
	t.Helper()
	kubectl(t, cluster, "--namespace", "kube-system", "delete", "pods", "--selector", "k8s-app=kube-dns", "--wait=false")
}

// firewallOnOneNode imitates two effects of eksRules in a cluster without workers, whose DNS rule may be of an earlier release.
func firewallOnOneNode(t *testing.T, cluster string) {
	ctl(t, cluster, "dns install")
	replaceClusterDNS(t, cluster)
	// The exit code of check tells of the rest of the federation too.
	dropping(t, cluster, udpToOurDNS, func() { ctlIn(cluster).AwaitText(t, "check", namesResolve, noUDP) })
	// The kubelet's probes are dropped too, so this rule stands only for one command.
	leader := kubectl(t, cluster, system, "get", "pod", leadingOperator(t, cluster), "--output", "jsonpath={.status.podIP}")
	dropping(t, cluster, "OUTPUT -p tcp --dport 8080 -d "+leader, func() { ctlIn(cluster).Run(t, "status", "Policy store: ") })
}

// checkNamesMissingRules leaves the founder with a DNS rule that lacks force_tcp.
func checkNamesMissingRules(t *testing.T) {
	corefile := kubectl(t, lost, "--namespace", "kube-system", "get", "configmap", "coredns", "--output", "jsonpath={.data.Corefile}")
	kubectl(t, lost, "--namespace", "kube-system", "patch", "configmap", "coredns", "--patch",
		fmt.Sprintf(`{"data": {"Corefile": %q}}`, strings.Replace(corefile, "        force_tcp\n", "", 1)+"\n"))
	replaceClusterDNS(t, lost)
	dropping(t, lost, udpToOurDNS, func() {
		ctlIn(lost).AwaitFailure(t, "check", "clusterset.local does not resolve", noUDP, "changes it to TCP", "admit UDP to port 1053")
	})
	ctlIn(lost).Await(t, "check", namesResolve, gatewaysReached)
	dropping(t, lost, "FORWARD -p tcp --dport 20000:29999", func() { ctlIn(lost).AwaitText(t, "check", "admit TCP between all nodes to ports 20000 to 29999") })
}
