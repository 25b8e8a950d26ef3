// Package boundservice has what the operator and causewayctl must agree on about a Service that is bound to an import.
//
// It owns the marks of `causewayctl bind --always` and `bypass`, the guard in a selector, and the rule for whose a Service's
// endpoints are. It leaves all reads and writes to controllers/service/binding and cmd/internal/servicebind.
//
// It is pure, so any goroutine may call it.
//
// Invariants:
//  1. A guarded selector selects no pod, whatever else a sync merges into it.
//  2. Endpoints count as Kubernetes' own only if they show it.
package boundservice

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

const (
	// AnnotationPodsOf marks the Service that `bind --always` has created to hold another's selector, and names the other.
	AnnotationPodsOf = api.GroupName + "/pods-of"
	// AnnotationMoving is on a Service while `bind --always` or `unbind` moves its selector. The operator would
	// otherwise take that selector for one that a sync has put back.
	AnnotationMoving = api.GroupName + "/moving-selector"
	// annotationCopied is on the Service with AnnotationPodsOf. It has the selectionDigest of the other Service at the last copy.
	annotationCopied = api.GroupName + "/copied-selector"
	// PodsSuffix ends the name of the Service with AnnotationPodsOf.
	PodsSuffix = "-pods"
)

// HoldsSelector says whether `bind --always` has created pods for the Service of that name. pods may be nil.
func HoldsSelector(pods *corev1.Service, of string) bool {
	return pods != nil && pods.Name == of+PodsSuffix && pods.Annotations[AnnotationPodsOf] == of
}

// Fenced says whether an import's service has an active cluster. i may be nil.
func Fenced(i *mcs.ServiceImport) bool { return i != nil && i.Labels[api.LabelFenced] == "true" }

// Guard adds a label that no pod has to a Service's selector. Unlike a removed selector, this outlasts a client-side
// apply and Helm's three-way merge, which keep keys that they have not written, and then see nothing to repair.
func Guard(service *corev1.Service) {
	if service.Spec.Selector == nil {
		service.Spec.Selector = map[string]string{}
	}
	service.Spec.Selector[api.LabelFenced] = "true"
}

// Guarded says whether a Service's selector has the label that Guard adds.
func Guarded(service *corev1.Service) bool {
	_, guarded := service.Spec.Selector[api.LabelFenced]
	return guarded
}

// Selector is a copy of a Service's selector without the guard; nil if nothing else is in it.
func Selector(service *corev1.Service) map[string]string {
	selector := maps.Clone(service.Spec.Selector)
	if delete(selector, api.LabelFenced); len(selector) == 0 {
		return nil
	}
	return selector
}

// SelectsPods says whether Kubernetes leads a Service's callers to pods.
func SelectsPods(service *corev1.Service) bool {
	return len(service.Spec.Selector) > 0 && !Guarded(service)
}

// CopySelector makes pods select what service would without its guard, at the same ports.
func CopySelector(pods, service *corev1.Service) {
	metav1.SetMetaDataAnnotation(&pods.ObjectMeta, annotationCopied, selectionDigest(service))
	pods.Spec.Selector, pods.Spec.Ports = Selector(service), slices.Clone(service.Spec.Ports)
	pods.Spec.PublishNotReadyAddresses = service.Spec.PublishNotReadyAddresses
	for i := range pods.Spec.Ports {
		pods.Spec.Ports[i].NodePort = 0
	}
}

// HasNewerSelector says whether a sync has given service a selector that pods is to follow. One that is borrowed, or
// was copied before and is only left beside the guard, must not undo an edit of pods.
func HasNewerSelector(service, pods *corev1.Service) bool {
	leftOver := Guarded(service) && pods.Annotations[annotationCopied] == selectionDigest(service)
	return Selector(service) != nil && !FollowsSource(service) && !leftOver
}

// selectionDigest changes with all that CopySelector copies.
func selectionDigest(service *corev1.Service) string {
	text, _ := json.Marshal([]any{Selector(service), service.Spec.Ports, service.Spec.PublishNotReadyAddresses}) // it cannot fail for these types
	return fmt.Sprintf("%.8x", sha256.Sum256(text))
}
