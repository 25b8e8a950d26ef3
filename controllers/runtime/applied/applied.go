// Package applied tells the objects that a deployment tool would bring back from those that were created once. It is pure.
package applied

import (
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// FromManifest reports whether kubectl apply, Helm or a GitOps tool has written an object. Read it past the
// operator's cache, which drops some of their marks.
func FromManifest(o metav1.ObjectMeta) bool {
	return metav1.HasAnnotation(o, corev1.LastAppliedConfigAnnotation) || metav1.HasAnnotation(o, "meta.helm.sh/release-name") ||
		slices.ContainsFunc(o.ManagedFields, func(f metav1.ManagedFieldsEntry) bool { return f.Operation == metav1.ManagedFieldsOperationApply })
}
