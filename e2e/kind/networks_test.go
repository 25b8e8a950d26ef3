//go:build e2ekind

package kind_test

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/internal/story"
	"github.com/causeway-mesh/causeway/e2e/kind"
)

// networksStory joins an IPv6-only cluster in kube-proxy's nftables mode to a dual-stack founder, whose first family is IPv4.
func networksStory(t *testing.T) {
	if layout() != networksLayout {
		t.Skip("it needs clusters with IPv6: make e2e-kind RUN=Networks")
	}
	playStory(t,
		chapter{"AnIPv6ClusterJoinsADualStackOne", networksInstall},
		chapter{"TCPAndHTTPCrossTheFamilies", callAcrossFamilies},
		chapter{"HeadlessPodsAreReached", headlessAcrossFamilies},
		chapter{"UDPCrossesTheFamilies", digAcrossFamilies},
		chapter{"CheckFindsNothingWrong", checkNetworks},
		chapter{"RequestsSurviveGatewayRollouts", rollAcrossFamilies},
	)
}

func peerOf(cluster string) string { return map[string]string{lost: consumer, consumer: lost}[cluster] }

// families has a digit for each word: 4 or 6 for an address, or else a question mark.
func families(addresses string) (digits string) {
	for word := range strings.FieldsSeq(addresses) {
		switch ip, err := netip.ParseAddr(word); {
		case err != nil:
			digits += "?"
		case ip.Is4():
			digits += "4"
		default:
			digits += "6"
		}
	}
	return digits
}

func wantedFamilies() map[string]string { return map[string]string{lost: "46", consumer: "6"} }

// networksInstall exports, from each cluster, Services that are named after it and have only its first family.
func networksInstall(t *testing.T) {
	for cluster, want := range wantedFamilies() {
		ips := kubectl(t, cluster, "--namespace", "cert-manager", "get", "pods", "--output", "jsonpath={.items[0].status.podIPs[*].ip}")
		if families(ips) != want {
			t.Fatalf("a pod of %s has the addresses %q: the network plugin, or E2E_WIRE, must follow the nodes' podCIDRs", cluster, ips)
		}
	}
	federate(t, []string{consumer})
	s := shop(t)
	for _, cluster := range clusters() {
		s.start(cluster, kind.Pod{Name: "web", App: "web"})
		s.export(cluster, cluster+"-tcp", fmt.Sprintf(tcpSpec, "web"))
		s.export(cluster, cluster+"-http", fmt.Sprintf(httpSpec, "web"))
	}
	for _, cluster := range clusters() {
		awaitOutput(t, cluster, "Reached", "get", "meshfederation", "demo", "--output", `jsonpath={.status.conditions[?(@.type=="GatewaysReachable")].reason}`)
	}
}

// awaitProbe repeats a probe in the pod shop/web until ok accepts its line, and returns that.
func awaitProbe(t *testing.T, cluster string, ok func(line string) bool, args ...string) (line string) {
	t.Helper()
	err := kind.Await(within(t, time.Minute), fmt.Sprintf("%q in %s", args, cluster), func(ctx context.Context) error {
		lines, err := lab.Probe(ctx, cluster, "shop", "web", args...)
		if line = lines[0]; err == nil && !ok(line) {
			return fmt.Errorf("got %q", line)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return line
}

// reachesPeer calls a name, and then each of its addresses.
func reachesPeer(t *testing.T, cluster, name, port string) {
	t.Helper()
	answered := func(line string) bool { return line == peerOf(cluster)+"/web" }
	awaitProbe(t, cluster, answered, "get", "http://"+net.JoinHostPort(name, port))
	addresses := awaitProbe(t, cluster, func(line string) bool { return !strings.Contains(families(line), "?") }, "lookup", name)
	for address := range strings.FieldsSeq(addresses) {
		awaitProbe(t, cluster, answered, "get", "http://"+net.JoinHostPort(address, port))
	}
}

func callAcrossFamilies(t *testing.T) {
	for cluster, want := range wantedFamilies() {
		for _, protocol := range []string{"-tcp", "-http"} {
			name := shop(t).imported(peerOf(cluster) + protocol)
			awaitProbe(t, cluster, func(line string) bool { return families(line) == want }, "lookup", name)
			reachesPeer(t, cluster, name, "80")
		}
		ctl(t, cluster, "bind shop/"+peerOf(cluster)+"-tcp")
		reachesPeer(t, cluster, shop(t).plain(peerOf(cluster)+"-tcp"), "80")
	}
	rules, err := lab.Exec(t.Context(), consumer, "nft", "list", "map", "ip6", "kube-proxy", "service-ips")
	if err != nil {
		t.Fatal(err)
	}
	story.Contains(t, rules, clusterSetIP(t, consumer, lost+"-tcp"))
}

func headlessAcrossFamilies(t *testing.T) {
	s := shop(t)
	for _, cluster := range clusters() {
		s.export(cluster, "web", "clusterIP: None, selector: {app: web}, ports: [{name: web, port: 8080}]")
	}
	for _, cluster := range clusters() {
		reachesPeer(t, cluster, "web."+peerOf(cluster)+"."+s.imported("web"), "8080")
	}
}

func digAcrossFamilies(t *testing.T) {
	s, ctx := shop(t), within(t, 3*time.Minute)
	inEveryCluster(t, func(cluster string) error { return lab.StartNameServer(ctx, cluster, s.namespace) })
	for _, cluster := range clusters() {
		s.export(cluster, cluster+"-dns", "selector: {app: dns}, ports: [{name: udp, port: 53, protocol: UDP, targetPort: 5353}, {name: tcp, port: 53, targetPort: 5353}]")
	}
	for _, cluster := range clusters() {
		server := s.imported(peerOf(cluster) + "-dns")
		dig, err := lab.StartDig(ctx, cluster, "dig", server, bin)
		if err != nil {
			t.Fatal(err)
		}
		awaitDig(t, dig, server, peerOf(cluster))
		if err := dig.Stop(ctx); err != nil {
			t.Fatal(err)
		}
	}
}

func checkNetworks(t *testing.T) {
	for _, cluster := range clusters() {
		passesChecks(t, cluster, nil, "identity", "store", "dns", "link", "region-loss")
		passesChecks(t, cluster, []string{"--service", "shop/" + peerOf(cluster) + "-http"}, "region-loss", "service-name", "service-gateways", "service-route")
	}
}

func rollAcrossFamilies(t *testing.T) {
	loads := map[string]*kind.Load{}
	for _, cluster := range clusters() {
		loads[cluster] = posts(t, cluster, "posts", shop(t).imported(peerOf(cluster)+"-tcp"))
	}
	begin := time.Now()
	for _, cluster := range clusters() {
		rollout(t, cluster, gatewaySet)
	}
	noneFailedSince(t, "networks-rollout", loads, begin)
}
