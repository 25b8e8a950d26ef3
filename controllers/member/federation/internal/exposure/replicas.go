package exposure

import (
	"context"
	"fmt"
	"net/netip"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// GatewaySet is the name of the gateways' StatefulSet, and of its headless Service.
const GatewaySet = "causeway-gateway"

// gatewayPods are the gateways that have an address, ready or not, with their nodes' zones. The EndpointSlices of
// their headless Service tell both, so the operator needs no right to read nodes.
func (g *Gateways) gatewayPods(ctx context.Context) (map[string]discoveryv1.Endpoint, error) {
	var list discoveryv1.EndpointSliceList
	if err := g.client.List(ctx, &list, client.InNamespace(g.namespace), client.MatchingLabels{discoveryv1.LabelServiceName: GatewaySet}); err != nil {
		return nil, fmt.Errorf("listing the gateways' EndpointSlices: %w", err)
	}
	pods := map[string]discoveryv1.Endpoint{}
	for _, slice := range list.Items {
		for _, e := range slice.Endpoints {
			if e.TargetRef != nil {
				pods[e.TargetRef.Name] = e
			}
		}
	}
	return pods, nil
}

// replicas adds the zones of the gateways' pods. at.Exposed must be complete. Where Services expose the
// gateways, a pod without one is not advertised at its own IP: it waits for its Service.
func (g *Gateways) replicas(ctx context.Context, at *Addresses) error {
	pods, err := g.gatewayPods(ctx)
	byServices := len(at.Exposed) > 0
	for instance, pod := range pods {
		describe(at, instance, func(r *reconcile.Replica) { r.Zone = federation.Zone(ptr.Deref(pod.Zone, "")) })
		if _, known := at.Exposed[instance]; byServices && !known {
			at.Exposed[instance] = ""
		}
		if byServices || len(at.Static) > 0 {
			continue
		}
		if err := g.hostPort(ctx, at, instance); err != nil {
			return err
		}
	}
	return err
}

// hostPort adds the second address of a gateway that is exposed at a port of its node.
func (g *Gateways) hostPort(ctx context.Context, at *Addresses, instance string) error {
	var pod corev1.Pod
	if err := g.reader.Get(ctx, types.NamespacedName{Namespace: g.namespace, Name: instance}, &pod); err != nil {
		return client.IgnoreNotFound(err)
	}
	for _, container := range pod.Spec.Containers {
		for _, port := range container.Ports {
			if port.Name == gatewayPortName && port.HostPort != 0 {
				describe(at, instance, func(r *reconcile.Replica) { r.SecondIP = secondIP(nodeIPs(&pod)) })
			}
		}
	}
	return nil
}

func describe(at *Addresses, instance string, change func(*reconcile.Replica)) {
	replica := at.Replicas[instance]
	if change(&replica); replica == (reconcile.Replica{}) {
		return
	}
	if at.Replicas == nil {
		at.Replicas = map[string]reconcile.Replica{}
	}
	at.Replicas[instance] = replica
}

// nodeIPs are the addresses of a pod's node, the primary one first.
func nodeIPs(pod *corev1.Pod) []string {
	ips := []string{pod.Status.HostIP}
	for _, ip := range pod.Status.HostIPs {
		ips = append(ips, ip.IP)
	}
	return ips
}

// secondIP is the first of the hosts that is an IP of another family than hosts[0]; empty is none.
func secondIP(hosts []string) string {
	if len(hosts) == 0 {
		return ""
	}
	first, err := netip.ParseAddr(hosts[0])
	for _, host := range hosts[1:] {
		if ip, err2 := netip.ParseAddr(host); err == nil && err2 == nil && ip.Is4() != first.Is4() {
			return host
		}
	}
	return ""
}
