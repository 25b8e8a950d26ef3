package federation

import (
	"context"
	"fmt"
	"net/netip"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/engine"
)

// gatewaySet is the name of the gateways' StatefulSet, and of its headless Service.
const gatewaySet = "causeway-gateway"

// gatewayPods are the gateways that have an address, ready or not, with their nodes' zones. The EndpointSlices of
// their headless Service tell both, so the operator needs no right to read nodes.
func (c *Controller) gatewayPods(ctx context.Context) (map[string]discoveryv1.Endpoint, error) {
	var list discoveryv1.EndpointSliceList
	if err := c.client.List(ctx, &list, client.InNamespace(c.namespace), client.MatchingLabels{discoveryv1.LabelServiceName: gatewaySet}); err != nil {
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

// ofGatewayPod asks for a look when a gateway's pod comes, goes or moves.
func (c *Controller) ofGatewayPod(ctx context.Context, slice client.Object) []reconcile.Request {
	if slice.GetNamespace() != c.namespace || slice.GetLabels()[discoveryv1.LabelServiceName] != gatewaySet {
		return nil
	}
	return c.all(ctx)
}

// replicas adds the zones of the gateways' pods to s, whose Exposed is complete. Where Services expose the
// gateways, a pod without one is not advertised at its own IP: it waits for its Service.
func (c *Controller) replicas(ctx context.Context, s *engine.Settings) error {
	pods, err := c.gatewayPods(ctx)
	byServices := len(s.Exposed) > 0
	for instance, pod := range pods {
		describe(s, instance, func(r *engine.Replica) { r.Zone = federation.Zone(ptr.Deref(pod.Zone, "")) })
		if _, known := s.Exposed[instance]; byServices && !known {
			s.Exposed[instance] = ""
		}
		if byServices || len(s.GatewayAddresses) > 0 {
			continue
		}
		if err := c.hostPort(ctx, s, instance); err != nil {
			return err
		}
	}
	return err
}

// hostPort adds the second address of a gateway that is exposed at a port of its node.
func (c *Controller) hostPort(ctx context.Context, s *engine.Settings, instance string) error {
	var pod corev1.Pod
	if err := c.reader.Get(ctx, types.NamespacedName{Namespace: c.namespace, Name: instance}, &pod); err != nil {
		return client.IgnoreNotFound(err)
	}
	for _, container := range pod.Spec.Containers {
		for _, port := range container.Ports {
			if port.Name == gatewayPortName && port.HostPort != 0 {
				describe(s, instance, func(r *engine.Replica) { r.SecondIP = secondIP(nodeIPs(&pod)) })
			}
		}
	}
	return nil
}

func describe(s *engine.Settings, instance string, change func(*engine.Replica)) {
	replica := s.Replicas[instance]
	if change(&replica); replica == (engine.Replica{}) {
		return
	}
	if s.Replicas == nil {
		s.Replicas = map[string]engine.Replica{}
	}
	s.Replicas[instance] = replica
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
