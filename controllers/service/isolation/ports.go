package isolation

import (
	"cmp"
	"net/netip"
	"slices"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	"k8s.io/apimachinery/pkg/util/intstr"
	"k8s.io/utils/ptr"
)

// answer is ordered, so that min is "and" and max is "or".
type answer uint8

const (
	no answer = iota
	// unknown depends on the names of a pod's ports, and there is no pod.
	unknown
	yes
)

// admitEverybody says whether ingress rules together let any source reach all target ports of a Service. pod may be nil.
func admitEverybody(rules []networkingv1.NetworkPolicyIngressRule, service *corev1.Service, pod *corev1.Pod) answer {
	var open []networkingv1.NetworkPolicyPort
	for _, rule := range rules {
		switch {
		case len(rule.From) > 0 && !slices.ContainsFunc(rule.From, isEverybody):
		case len(rule.Ports) == 0:
			return yes
		default:
			open = append(open, rule.Ports...)
		}
	}
	if len(service.Spec.Ports) == 0 {
		return no
	}
	all := yes
	for _, port := range service.Spec.Ports {
		one := no
		for _, allowed := range open {
			one = max(one, covers(allowed, port, pod))
		}
		all = min(all, one)
	}
	return all
}

// isEverybody is false for a selector of all namespaces: that admits the pods of one cluster only.
func isEverybody(peer networkingv1.NetworkPolicyPeer) bool {
	if peer.IPBlock == nil || len(peer.IPBlock.Except) > 0 {
		return false
	}
	block, err := netip.ParsePrefix(peer.IPBlock.CIDR)
	return err == nil && block.Bits() == 0
}

// covers says whether a policy's port includes the target of a Service's port.
func covers(allowed networkingv1.NetworkPolicyPort, port corev1.ServicePort, pod *corev1.Pod) answer {
	protocol, target := cmp.Or(port.Protocol, corev1.ProtocolTCP), cmp.Or(port.TargetPort, intstr.FromInt32(port.Port))
	switch {
	case ptr.Deref(allowed.Protocol, corev1.ProtocolTCP) != protocol:
		return no
	case allowed.Port == nil || *allowed.Port == target:
		return yes
	case pod == nil && (target.Type == intstr.String || allowed.Port.Type == intstr.String):
		return unknown
	}
	number, first := numberOf(target, protocol, pod), numberOf(*allowed.Port, protocol, pod)
	if number == 0 || first != 0 && first <= number && number <= ptr.Deref(allowed.EndPort, first) { // a port that the pod lacks gets no calls
		return yes
	}
	return no
}

// numberOf resolves the name of a pod's port; 0 if the pod has none of that name.
func numberOf(port intstr.IntOrString, protocol corev1.Protocol, pod *corev1.Pod) int32 {
	if port.Type == intstr.Int {
		return port.IntVal
	}
	for _, container := range slices.Concat(pod.Spec.Containers, pod.Spec.InitContainers) {
		for _, p := range container.Ports {
			if p.Name == port.StrVal && cmp.Or(p.Protocol, corev1.ProtocolTCP) == protocol {
				return p.ContainerPort
			}
		}
	}
	return 0
}
