package serviceimport

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/utils/ptr"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

// BindingFault says why a Service cannot be bound to the import that its annotation api.AnnotationImport
// names, and how to mend that. i is that import, or nil if there is none. reason is "" if it can be bound, or
// else one of InvalidAnnotation, UnsupportedService, ImportNotFound, UnsupportedImport and PortMismatch.
func BindingFault(service *corev1.Service, i *mcs.ServiceImport) (reason, cause, remedy string) {
	name, spec := service.Annotations[api.AnnotationImport], &service.Spec
	switch {
	case len(validation.IsDNS1123Label(name)) > 0:
		return api.ReasonInvalidAnnotation, fmt.Sprintf("the annotation %s is %.80q", api.AnnotationImport, name), "give the name of a ServiceImport in the Service's own namespace"
	case managed(service):
		return "UnsupportedService", "the Service is Causeway's own", "bind a Service of yours"
	case spec.Type == corev1.ServiceTypeExternalName || spec.ClusterIP == corev1.ClusterIPNone:
		return "UnsupportedService", "a headless or ExternalName Service has no cluster IP that could lead to the gateways", "bind a Service with a cluster IP"
	case ptr.Deref(spec.InternalTrafficPolicy, "") == corev1.ServiceInternalTrafficPolicyLocal:
		return "UnsupportedService", "internalTrafficPolicy Local keeps calls from gateways on other nodes", "set it to Cluster"
	case i == nil || !managed(i):
		return "ImportNotFound", fmt.Sprintf("Causeway has no ServiceImport %s/%s", service.Namespace, name), "export that service from a cluster, or correct the name"
	case i.Spec.Type == mcs.Headless:
		return "UnsupportedImport", fmt.Sprintf("the import %s is headless", name), "call its pods by their clusterset.local names, or export a Service with a cluster IP"
	}
	var have, lacks []string
	for _, p := range i.Spec.Ports {
		if p.Protocol != corev1.ProtocolSCTP {
			have = append(have, fmt.Sprintf("%d/%s", p.Port, cmp.Or(p.Protocol, corev1.ProtocolTCP)))
		}
	}
	for _, p := range spec.Ports {
		if port := fmt.Sprintf("%d/%s", p.Port, cmp.Or(p.Protocol, corev1.ProtocolTCP)); !slices.Contains(have, port) {
			lacks = append(lacks, port)
		}
	}
	if len(lacks) > 0 {
		return "PortMismatch", fmt.Sprintf("the import %s does not carry the port %.200s; it has %.200s", name, strings.Join(lacks, ", "), cmp.Or(strings.Join(have, ", "), "none")),
			"give the Service only ports of the import, or export the others too"
	}
	return "", "", ""
}
