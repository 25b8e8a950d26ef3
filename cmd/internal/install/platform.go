package install

import (
	"context"
	"fmt"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/cmd/internal/platform"
	"github.com/causeway-mesh/causeway/cmd/internal/release"
)

// checkRivals refuses an installation beside another implementation that it would break, or be broken by.
func (c *Cluster) checkRivals(ctx context.Context, forwardsDNS bool) (faults []error) {
	for _, rival := range platform.Rivals(ctx, c.clientset) {
		if forwardsDNS || !rival.OnlyNames {
			faults = append(faults, fmt.Errorf("%s. %s", rival.Effect, rival.Remedy))
		}
	}
	return faults
}

// warnOfServiceLB is no refusal: k3s may run another load balancer.
func (c *Cluster) warnOfServiceLB(ctx context.Context, all release.Values) {
	if all.Text("gateway.expose.type") != "LoadBalancer" || all.Bool("gateway.expose.shared") || all.Text("gateway.expose.loadBalancerClass") != "" || number(all, "gateway.replicas") < 2 {
		return
	}
	var nodes metav1.PartialObjectMetadataList
	nodes.SetGroupVersionKind(corev1.SchemeGroupVersion.WithKind("NodeList"))
	if c.kube.List(ctx, &nodes, client.MatchingLabels{corev1.LabelInstanceTypeStable: "k3s"}, client.Limit(1)) == nil && len(nodes.Items) > 0 {
		c.say("warning: this is k3s, whose ServiceLB gives a port to only one Service, so the second gateway would get no address: " +
			"unless you run another load balancer, give --values config/clouds/k3s.yaml, or --set gateway.expose.shared=true")
	}
}

// otherWork is the time for all that is not a gateway's wait: images, certificates, hooks and the other workloads.
const otherWork = 2 * time.Minute

// installTime is how long new gateways may take, which wait for their load balancers side by side.
func installTime(all release.Values) time.Duration {
	return otherWork + time.Duration(number(all, "gateway.peerWaitSeconds"))*time.Second
}

// upgradeTime is how long it may take to replace the gateways one by one, also those that scaling has added.
func (c *Cluster) upgradeTime(ctx context.Context, all release.Values) time.Duration {
	var gateways appsv1.StatefulSet
	_ = c.kube.Get(ctx, client.ObjectKey{Namespace: namespace, Name: "causeway-gateway"}, &gateways) // without it, the values decide
	replicas := max(number(all, "gateway.replicas"), int(ptr.Deref(gateways.Spec.Replicas, 0)))
	each := max(number(all, "gateway.shutdownDelaySeconds"), number(all, "gateway.maxShutdownDelaySeconds")) +
		number(all, "gateway.drainSeconds") + number(all, "gateway.peerWaitSeconds") + number(all, "gateway.minReadySeconds")
	return 2*otherWork + time.Duration(replicas*each)*time.Second
}

// number is 0 for a value that is none. Helm reads a number from a file as float64, and from --set as int64.
func number(values release.Values, path string) int {
	switch n := values.Get(path).(type) {
	case float64:
		return int(n)
	case int64:
		return int(n)
	case int:
		return n
	}
	return 0
}
