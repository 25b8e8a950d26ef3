package boundservice

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

// OwnerDocs is the page on the set-up beside a controller that owns a Service or its endpoints.
const OwnerDocs = "docs/reference/names.md#beside-a-database-operator"

// endpointsPrefix begins the labels and annotations that Kubernetes' Endpoints controller writes.
const endpointsPrefix = "endpoints.kubernetes.io/"

// Ours says whether Causeway has written a slice, which then leads to the gateways, unless it has LabelLocalPods.
func Ours(slice *discoveryv1.EndpointSlice) bool {
	return slice.Labels[discoveryv1.LabelManagedBy] == api.ManagedBy
}

// Bypass names a slice of a Service that has endpoints other than the gateways; "" is none.
func Bypass(list []discoveryv1.EndpointSlice) string {
	for i := range list {
		if len(list[i].Endpoints) > 0 && !Ours(&list[i]) {
			return list[i].Name
		}
	}
	return ""
}

// FromKubernetes says whether one of Kubernetes' controllers has written a slice, from a selector or as a mirror of Endpoints.
func FromKubernetes(slice *discoveryv1.EndpointSlice) bool {
	return fromSelector(*slice) || slice.Labels[discoveryv1.LabelManagedBy] == "endpointslicemirroring-controller.k8s.io"
}

func fromSelector(slice discoveryv1.EndpointSlice) bool {
	return slice.Labels[discoveryv1.LabelManagedBy] == "endpointslice-controller.k8s.io"
}

// Foreign describes the first of a Service's Endpoints and slices that neither Kubernetes nor Causeway has made;
// "" is none. endpoints is nil if there are none. Empty Endpoints count too: Patroni keeps its leader lock and its
// configuration in their annotations.
func Foreign(endpoints *metav1.PartialObjectMetadata, list []discoveryv1.EndpointSlice) string {
	if endpoints != nil {
		if why := notKubernetes(&endpoints.ObjectMeta, list); why != "" {
			return fmt.Sprintf("the Endpoints %s %s", endpoints.Name, why)
		}
	}
	for i := range list {
		if slice := &list[i]; !FromKubernetes(slice) && Bypass(list[i:i+1]) != "" {
			return fmt.Sprintf("the EndpointSlice %s was not made by Kubernetes (%s is %q)", slice.Name, discoveryv1.LabelManagedBy, slice.Labels[discoveryv1.LabelManagedBy])
		}
	}
	return ""
}

func notKubernetes(endpoints *metav1.ObjectMeta, list []discoveryv1.EndpointSlice) string {
	if endpoints.Annotations["leader"] != "" {
		return "hold a leader lock, as Patroni writes it"
	}
	if owners := endpoints.OwnerReferences; len(owners) > 0 {
		return fmt.Sprintf("belong to the %s %s", owners[0].Kind, owners[0].Name)
	}
	for _, key := range slices.Sorted(maps.Keys(endpoints.Annotations)) {
		if !strings.HasPrefix(key, endpointsPrefix) {
			return fmt.Sprintf("have the annotation %s, which Kubernetes has not written", key)
		}
	}
	// Kubernetes sets the label from 1.33 on, and the annotation with most changes.
	if endpoints.Labels[endpointsPrefix+"managed-by"] == "endpoint-controller" || endpoints.Annotations[corev1.EndpointsLastChangeTriggerTime] != "" ||
		slices.ContainsFunc(endpoints.ManagedFields, func(f metav1.ManagedFieldsEntry) bool { return f.Manager == "kube-controller-manager" }) {
		return ""
	}
	// Before 1.33, Endpoints whose selector matches no pod can be blank, so that no field has a manager.
	if len(endpoints.ManagedFields) == 0 && slices.ContainsFunc(list, fromSelector) {
		return ""
	}
	return "were not made by Kubernetes"
}
