package boundservice

import (
	"context"
	"errors"
	"fmt"
	"slices"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

// AnnotationNameGateways on a bound Service is "true" or "false", and says whether its slices name the gateways' pods.
const AnnotationNameGateways = api.GroupName + "/name-gateways"

// NamesChosen returns the value of AnnotationNameGateways. chosen is false if the Service has no valid one.
func NamesChosen(service *corev1.Service) (names, chosen bool) {
	value := service.Annotations[AnnotationNameGateways]
	return value == "true", value == "true" || value == "false"
}

// NamesGateways says whether a slice is one of a binding, and names the pod of a gateway.
func NamesGateways(slice discoveryv1.EndpointSlice) bool {
	return Ours(&slice) && slice.Labels[api.AnnotationImport] != "" && slice.Labels[LabelLocalPods] == "" &&
		slices.ContainsFunc(slice.Endpoints, func(e discoveryv1.Endpoint) bool { return e.TargetRef != nil })
}

// HasEndpointGroup says whether GKE keeps a network endpoint group for a Service.
func HasEndpointGroup(service *corev1.Service) bool {
	return metav1.HasAnnotation(service.ObjectMeta, "cloud.google.com/neg-status")
}

// TargetGroupBinding is the object by which an AWS load balancer gets its targets from a Service.
type TargetGroupBinding struct {
	Name    string
	Service client.ObjectKey
	// TargetsPods is false if the targets are nodes.
	TargetsPods bool
}

// TargetGroupBindings lists those of the AWS Load Balancer Controller and of EKS Auto Mode. A missing CRD is no error.
// If one kind cannot be listed, it returns the other's objects with the error.
func TargetGroupBindings(ctx context.Context, reader client.Reader, options ...client.ListOption) ([]TargetGroupBinding, error) {
	var out []TargetGroupBinding
	var errs []error
	for _, version := range []string{"elbv2.k8s.aws/v1beta1", "eks.amazonaws.com/v1"} {
		var list unstructured.UnstructuredList
		list.SetAPIVersion(version)
		list.SetKind("TargetGroupBindingList")
		// A client that has known a deleted CRD gets NotFound.
		if err := reader.List(ctx, &list, options...); client.IgnoreNotFound(err) != nil && !meta.IsNoMatchError(err) {
			errs = append(errs, fmt.Errorf("listing the TargetGroupBindings of %s: %w", version, err))
		}
		for _, o := range list.Items {
			service, _, _ := unstructured.NestedString(o.Object, "spec", "serviceRef", "name")
			targets, _, _ := unstructured.NestedString(o.Object, "spec", "targetType")
			out = append(out, TargetGroupBinding{Name: o.GetName(), Service: client.ObjectKey{Namespace: o.GetNamespace(), Name: service}, TargetsPods: targets != "instance"})
		}
	}
	return out, errors.Join(errs...)
}
