package binding

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

// copies are the slices of a derived Service, rewritten for a Service that is bound to its import.
//
// On standby the gateways are listed as terminating but serving. kube-proxy turns to such endpoints by
// itself in the moment in which no other one is ready, so no call waits for this controller, or for a leader.
func copies(service, derived *corev1.Service, sources []discoveryv1.EndpointSlice, standby bool) (out []discoveryv1.EndpointSlice) {
	for i := range sources {
		source := &sources[i]
		ports := portsOf(service, derived, source)
		if len(ports) == 0 || source.Labels[discoveryv1.LabelManagedBy] != api.ManagedBy || !slices.Contains(service.Spec.IPFamilies, corev1.IPFamily(source.AddressType)) {
			continue
		}
		slice := emptySlice(service, strings.TrimPrefix(source.Name, derived.Name), source.AddressType, ports)
		for _, e := range source.Endpoints {
			e := *e.DeepCopy()
			inUse := ptr.Deref(e.Conditions.Ready, true) // on standby, one that is stopping must not be turned to
			e.Conditions = discoveryv1.EndpointConditions{Ready: ptr.To(inUse && !standby), Serving: ptr.To(inUse || !standby), Terminating: ptr.To(!inUse || standby)}
			slice.Endpoints = append(slice.Endpoints, e)
		}
		out = append(out, slice)
	}
	return out
}

func emptySlice(service *corev1.Service, suffix string, family discoveryv1.AddressType, ports []discoveryv1.EndpointPort) discoveryv1.EndpointSlice {
	return discoveryv1.EndpointSlice{
		AddressType: family, Ports: ports,
		Namespace: service.Namespace, Name: service.Name + "-causeway" + suffix,
		Labels: map[string]string{
			discoveryv1.LabelServiceName: service.Name, discoveryv1.LabelManagedBy: api.ManagedBy, api.LabelManagedBy: api.ManagedBy,
			api.AnnotationImport: service.Annotations[api.AnnotationImport],
		},
		OwnerReferences: []metav1.OwnerReference{{APIVersion: "v1", Kind: "Service", Name: service.Name, UID: service.UID}},
	}
}

// portsOf gives each port of a Service the target port that another Service's slice has for the same number and protocol.
func portsOf(service, derived *corev1.Service, source *discoveryv1.EndpointSlice) (out []discoveryv1.EndpointPort) {
	for _, p := range service.Spec.Ports {
		same := slices.IndexFunc(derived.Spec.Ports, func(d corev1.ServicePort) bool { return d.Port == p.Port && d.Protocol == p.Protocol })
		for _, egress := range source.Ports {
			if same >= 0 && egress.Port != nil && ptr.Deref(egress.Name, "") == derived.Spec.Ports[same].Name {
				out = append(out, discoveryv1.EndpointPort{Name: &p.Name, Protocol: &p.Protocol, AppProtocol: p.AppProtocol, Port: ptr.To(*egress.Port)})
			}
		}
	}
	return out
}

func anyReady(list []discoveryv1.EndpointSlice) bool {
	return slices.ContainsFunc(list, func(s discoveryv1.EndpointSlice) bool { return slices.ContainsFunc(s.Endpoints, isReady) })
}
