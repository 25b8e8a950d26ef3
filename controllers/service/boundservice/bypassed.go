package boundservice

import (
	corev1 "k8s.io/api/core/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

const (
	// AnnotationBypass is on a Service from `causewayctl bypass` until that is undone. With the value BypassEnding the
	// operator binds the Service again.
	AnnotationBypass = api.GroupName + "/bypass"
	// BypassEnding is the value of AnnotationBypass while `bypass --undo` waits for the gateways.
	BypassEnding = "ending"
	// AnnotationBorrowed is on a Service to which `bypass` has given a selector. Borrow writes its value.
	AnnotationBorrowed = api.GroupName + "/borrowed-selector"
)

// Bypassed says whether a bound Service is to have only its own pods. One that has lost its selector to a sync or to
// the guard is not: it would have no endpoints at all.
func Bypassed(service *corev1.Service) bool {
	state, marked := service.Annotations[AnnotationBypass]
	return marked && state != BypassEnding && SelectsPods(service)
}
