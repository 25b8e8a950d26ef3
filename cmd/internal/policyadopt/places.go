package policyadopt

import (
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

// KeepDeniedPlaces lets the copy of a policy that is in force deny places without a member, which the API server takes for typos.
func KeepDeniedPlaces(policy *api.RoutingPolicy) {
	if r := policy.Spec.Residency; r != nil && len(r.DeniedRegions)+len(r.DeniedJurisdictions) > 0 {
		metav1.SetMetaDataAnnotation(&policy.ObjectMeta, api.AnnotationSkipValidation, "true")
	}
}
