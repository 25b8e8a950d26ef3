package boundservice

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

const (
	// AnnotationNeeds is on an import to which a Service is bound. It lists its Needs with commas, and is empty if it has none.
	// The operator writes it, so that the API server alone can tell which Services may do without the gateways.
	AnnotationNeeds = api.GroupName + "/needs-gateways"
	// LabelLocalPods marks a binding's slice that has the local pods, because the cluster has no gateway.
	LabelLocalPods = api.GroupName + "/local-pods"
)

// Need is a reason why even calls to a cluster's own pods have to take the gateways.
type Need string

// The needs. One that a later release has recorded counts too.
const (
	NeedFence         Need = "fence"
	NeedRoute         Need = "route"
	NeedResidency     Need = "residency"
	NeedAccess        Need = "access"
	NeedProxyProtocol Need = "proxy-protocol" // the pods expect a header that only gateways send
	NeedUnknown       Need = "unknown"        // no operator has recorded the needs
)

// Needs returns the sorted needs that an import and this cluster's export of it show. Either may be nil.
func Needs(i *mcs.ServiceImport, export *mcs.ServiceExport) (out []Need) {
	if i == nil {
		i = &mcs.ServiceImport{}
	}
	text, recorded := i.Annotations[AnnotationNeeds]
	if !recorded {
		out = append(out, NeedUnknown)
	}
	for need := range strings.FieldsFuncSeq(text, func(r rune) bool { return r == ',' }) {
		out = append(out, Need(need))
	}
	if Fenced(i) {
		out = append(out, NeedFence)
	}
	if export != nil && export.Annotations[api.AnnotationProxyProtocol] == api.ProxyProtocolV2 {
		out = append(out, NeedProxyProtocol)
	}
	for _, rule := range []string{api.AnnotationAllowedRegions, api.AnnotationDeniedRegions, api.AnnotationAllowedJurisdictions, api.AnnotationDeniedJurisdictions} {
		if export != nil && metav1.HasAnnotation(export.ObjectMeta, rule) { // the record lacks it until the policy store has it
			out = append(out, NeedResidency)
		}
	}
	awaitsFence := export != nil && meta.IsStatusConditionFalse(export.Status.Conditions, api.ConditionFenceInForce)
	if awaitsFence || notReadyBecause(export, api.ReasonVotersUnknown) { // a policy asks for a fence that is not in force yet
		out = append(out, NeedFence)
	}
	slices.Sort(out)
	return slices.Compact(out)
}

// NoGateway says whether the operator has found that no gateway takes the clients of an import, which may be nil.
func NoGateway(i *mcs.ServiceImport) bool {
	if i == nil || i.Spec.Type == mcs.Headless {
		return false
	}
	ready := meta.FindStatusCondition(i.Status.Conditions, string(mcs.ServiceImportConditionReady))
	return ready != nil && ready.Reason == string(mcs.ServiceImportReasonPending)
}

// ExportCounts says whether this cluster's export, which may be nil, offers its pods to callers. One that merely waits
// for the operator or the policy store counts: either may be part of the outage.
func ExportCounts(export *mcs.ServiceExport) bool {
	return export != nil && export.DeletionTimestamp.IsZero() && !notReadyBecause(export, api.ReasonExporterNotAllowed) &&
		!meta.IsStatusConditionFalse(export.Status.Conditions, string(mcs.ServiceExportConditionValid))
}

func notReadyBecause(export *mcs.ServiceExport, reason string) bool {
	if export == nil {
		return false
	}
	ready := meta.FindStatusCondition(export.Status.Conditions, string(mcs.ServiceExportConditionReady))
	return ready != nil && ready.Reason == reason
}

// LocalSource names the Service that has this cluster's pods of an import; "" is none. export is this cluster's, and
// holder the Service with the import's name and PodsSuffix. Either may be nil.
func LocalSource(imported string, export *mcs.ServiceExport, holder *corev1.Service) string {
	switch {
	case export != nil && export.Annotations[api.AnnotationEndpointsFrom] != "":
		return export.Annotations[api.AnnotationEndpointsFrom]
	case HoldsSelector(holder, imported):
		return holder.Name
	case export != nil:
		return imported
	}
	return ""
}
