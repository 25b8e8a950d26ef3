package export

import (
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/utils/ptr"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/condition"
	"github.com/causeway-mesh/causeway/controllers/service/exportedmeta"
	"github.com/causeway-mesh/causeway/federation"
)

// properties are what imports copy from a Service and its export. What they will not honor is
// added to unsupported.
func properties(export *mcs.ServiceExport, service *corev1.Service, unsupported *findings) *federation.ServiceProperties {
	spec := &service.Spec
	p := &federation.ServiceProperties{
		SessionAffinity:       spec.SessionAffinity == corev1.ServiceAffinityClientIP,
		InternalTrafficPolicy: string(ptr.Deref(spec.InternalTrafficPolicy, "")),
		TrafficDistribution:   ptr.Deref(spec.TrafficDistribution, ""),
		PublishNotReady:       spec.PublishNotReadyAddresses,
	}
	if config := spec.SessionAffinityConfig; config != nil && config.ClientIP != nil {
		p.AffinitySeconds = ptr.Deref(config.ClientIP.TimeoutSeconds, 0)
	}
	for _, family := range spec.IPFamilies {
		p.IPFamilies = append(p.IPFamilies, federation.IPFamily(family))
	}
	var faults []string
	p.Labels, faults = exportedmeta.Labels(export.Spec.ExportedLabels)
	unsupported.add(api.ReasonInvalidExportedMetadata, faults...)
	p.Annotations, faults = exportedmeta.Annotations(export.Spec.ExportedAnnotations)
	unsupported.add(api.ReasonInvalidExportedMetadata, faults...)
	if !headless(service) { // kube-proxy ignores these fields of a headless Service too
		unsupported.add(api.ReasonUnsupportedField, ignoredFields(service, p)...)
	}
	return p
}

// ignoredFields describes the fields that steer kube-proxy but not gateways.
func ignoredFields(service *corev1.Service, p *federation.ServiceProperties) (out []string) {
	if p.InternalTrafficPolicy == string(corev1.ServiceInternalTrafficPolicyLocal) {
		out = append(out, "internalTrafficPolicy Local is shown on imports and not enforced: clients reach pods on any node")
	}
	switch distribution := "trafficDistribution " + p.TrafficDistribution; {
	case p.TrafficDistribution == "":
	case !federation.PrefersZone(p.TrafficDistribution):
		out = append(out, distribution+" is shown on imports, and has no effect")
	case p.SessionAffinity:
		out = append(out, distribution+" picks the gateway but not the pod: with session affinity a client keeps its pod in any zone")
	case p.TrafficDistribution == corev1.ServiceTrafficDistributionPreferSameNode:
		out = append(out, distribution+" keeps calls in their zone, but not on their node")
	}
	if strings.EqualFold(service.Annotations[corev1.AnnotationTopologyMode], "Auto") && p.TrafficDistribution == "" {
		out = append(out, "annotation "+corev1.AnnotationTopologyMode+" has no effect on imports: set spec.trafficDistribution to keep calls in their zone")
	}
	if p.SessionAffinity && p.AffinitySeconds != 0 && p.AffinitySeconds != corev1.DefaultClientIPServiceAffinitySeconds {
		out = append(out, "sessionAffinityConfig's timeout is shown on imports and never ends an affinity: a client keeps its pod until pods or weights change")
	}
	return out
}

func headless(service *corev1.Service) bool { return service.Spec.ClusterIP == corev1.ClusterIPNone }

// tellSupport sets the condition that lists what imports do not honor.
func tellSupport(export *mcs.ServiceExport, unsupported findings) {
	list := &export.Status.Conditions
	if len(unsupported.reasons) == 0 {
		condition.True(list, api.ConditionServiceSupported, api.ReasonSupported, "imports honor every field and endpoint", export.Generation)
		return
	}
	condition.False(list, api.ConditionServiceSupported, unsupported.reason(), unsupported.message(), export.Generation)
}

// affinityNotice tells how gateways differ from kube-proxy, which remembers each client's pod. It is empty without affinity.
func affinityNotice(export federation.Export) string {
	if export.Headless || !federation.HasAffinity([]federation.Export{export}) {
		return ""
	}
	return ". ClientIP affinity is a hash here, so new pods take over their share of the clients: " +
		"for HTTP, http.session.cookie in a RoutingPolicy keeps each user's pod"
}
