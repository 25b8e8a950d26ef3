//go:build e2ekind

package balancer_test

import (
	"context"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/e2e/kind"
	"github.com/causeway-mesh/causeway/e2e/load"
)

const (
	first, second = "causeway-gateway-0", "causeway-gateway-1"
	trustAfter    = 20 * time.Second
)

// The consumer's own balancers are internal until the last step. The provider therefore has no tunnels to
// lend it, and every request depends on the provider's balancers.
func TestBehindLoadBalancers(t *testing.T) {
	w := newWorld(t)
	if !t.Run("TheFirstClusterWaitsForNobody", w.firstCluster) || !t.Run("AnInternalBalancerShowsInTheStatus", w.secondCluster) {
		return
	}
	t.Run("AnUpgradeFailsNoRequest", w.upgradeProvider)
	t.Run("EvictionsFailNoRequest", w.evictions)
	t.Run("TunnelsAreDialledDuringADNSOutage", w.dnsOutage)
	t.Run("HealthChecksAreNoRefusalsAndNothingIdles", w.quietBalancers)
	t.Run("WithoutTheWaitAnUpgradeFailsRequests", w.control)
	t.Run("AClusterThatOnlyDialsOutRollsOut", w.upgradeConsumer)
	t.Run("OneBalancerServesAllReplicasWithTheProxyProtocol", w.shared)
}

func (w *world) firstCluster(t *testing.T) {
	w.install(t, provider)
	w.rolledOut(t, provider)
	w.awaitCondition(t, provider, "GatewaysReady", "False AddressPending")
	w.provision(t, provider, kind.Balancer{TrustAfter: trustAfter}, first, second)
	w.awaitCondition(t, provider, "Ready", "True")
	w.awaitCondition(t, provider, "GatewaysReachable", "Unknown NoPeer")
}

func (w *world) secondCluster(t *testing.T) {
	w.install(t, consumer)
	w.provision(t, consumer, kind.Balancer{TrustAfter: trustAfter, Internal: true}, first, second)
	w.rolledOut(t, consumer)
	w.awaitCondition(t, provider, "GatewaysReachable", "True Reached")
	w.awaitCondition(t, consumer, "GatewaysReachable", "False NotReached", first+"."+consumer+".balancer.test:15443", provider, "internal")
	w.awaitCondition(t, consumer, "GatewaysReady", "True NotReached")

	w.kubectl(t, provider, "apply", "-f", root+"/config/samples/serviceexport.yaml")
	must(t, w.StartCheckout(within(t, 2*time.Minute), provider))
	must(t, kind.Await(within(t, time.Minute), "the import", func(ctx context.Context) error {
		ip, err := w.Kubectl(ctx, consumer, "--namespace=shop", "get", "serviceimport", "checkout", "-o", "jsonpath={.spec.ips[0]}", "--allow-missing-template-keys=false")
		w.url = "http://" + ip + "/"
		return err
	}))
}

func (w *world) upgradeProvider(t *testing.T) {
	w.noneFails(t, "upgrade", func() {
		w.upgrade(t, provider, "operator.podAnnotations.revision=two,gateway.podAnnotations.revision=two")
		w.rolledOut(t, provider)
	})
}

func (w *world) evictions(t *testing.T) {
	w.noneFails(t, "evictions", func() {
		w.evict(t, provider, first)
		w.evict(t, provider, second)
		w.podReady(t, provider, second)
	})
}

// The new pod is ready only once the consumer has dialled its hostname.
func (w *world) dnsOutage(t *testing.T) {
	const kubeSystem = "--namespace=kube-system"
	defer func() {
		w.kubectl(t, consumer, kubeSystem, "scale", "deployment/coredns", "--replicas=2")
		w.kubectl(t, consumer, kubeSystem, "rollout", "status", "deployment/coredns", "--timeout=90s", "--request-timeout=0")
	}()
	w.kubectl(t, consumer, kubeSystem, "scale", "deployment/coredns", "--replicas=0")
	w.kubectl(t, consumer, kubeSystem, "wait", "pods", "--selector=k8s-app=kube-dns", "--for=delete", "--timeout=60s", "--request-timeout=0")
	w.noneFails(t, "dns-outage", func() {
		w.evict(t, provider, first)
		w.podReady(t, provider, first)
	})
}

func (w *world) quietBalancers(t *testing.T) {
	for _, pod := range []string{first, second} {
		metrics := w.kubectl(t, provider, "get", "--raw", "/api/v1/namespaces/causeway-system/pods/http:"+pod+":8081/proxy/metrics")
		if !strings.Contains(metrics, "causeway_") {
			t.Fatalf("%s has no metrics: %s", pod, metrics)
		}
		for line := range strings.Lines(metrics) {
			if strings.Contains(line, `"bad_hello"`) && !strings.HasSuffix(line, " 0\n") {
				t.Errorf("%s: %s", pod, line)
			}
		}
	}
	for _, hostname := range w.balancers {
		if text, err := kind.BalancerLog(t.Context(), hostname); err != nil || strings.Contains(text, "idle timeout") {
			t.Errorf("%s: %v\n%s", hostname, err, text)
		}
	}
}

// control shows that these balancers are slow enough to matter.
func (w *world) control(t *testing.T) {
	results := w.underLoad(t, "control", func() {
		w.upgrade(t, provider, "gateway.peerWaitSeconds=0")
		w.rolledOut(t, provider)
		w.awaitCondition(t, provider, "GatewaysReachable", "False")
		w.awaitCondition(t, provider, "GatewaysReachable", "True Reached")
	})
	if load.Failed(results) == 0 {
		t.Error("no request has failed, so the other tests prove nothing")
	}
}

func (w *world) upgradeConsumer(t *testing.T) {
	w.noneFails(t, "dial-out", func() {
		w.upgrade(t, consumer, "gateway.podAnnotations.revision=two")
		w.rolledOut(t, consumer)
	})
}

func (w *world) shared(t *testing.T) {
	w.upgrade(t, consumer, "gateway.expose.shared=true,gateway.expose.proxyProtocolFrom={10.0.0.0/8,172.16.0.0/12,192.168.0.0/16}")
	w.provision(t, consumer, kind.Balancer{TrustAfter: time.Second, ProxyProtocol: true}, "causeway-gateways")
	w.rolledOut(t, consumer)
	w.awaitCondition(t, consumer, "GatewaysReachable", "True Reached")
	host := "causeway-gateways." + consumer + ".balancer.test"
	got := w.kubectl(t, consumer, "get", "meshfederation", "demo", "-o", "jsonpath={.status.gateways[*].address}")
	if want := host + ":15443 " + host + ":15444"; got != want {
		t.Errorf("the addresses are %q, want %q", got, want)
	}
	w.awaitCondition(t, provider, "Ready", "True")
}
