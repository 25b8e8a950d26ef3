package upgrade

import (
	"fmt"
	"maps"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/yaml"
)

// manifest returns an object with another spec, as its owner would keep it in Git: without what the API server has added.
func manifest[Spec any](kind schema.GroupVersionKind, object metav1.Object, spec Spec) (string, error) {
	annotations := maps.Clone(object.GetAnnotations())
	delete(annotations, corev1.LastAppliedConfigAnnotation)
	text, err := yaml.Marshal(struct {
		metav1.TypeMeta
		Metadata metav1.ObjectMeta `json:"metadata"`
		Spec     Spec              `json:"spec"`
	}{
		metav1.TypeMeta{APIVersion: kind.GroupVersion().String(), Kind: kind.Kind},
		metav1.ObjectMeta{Namespace: object.GetNamespace(), Name: object.GetName(), Labels: object.GetLabels(), Annotations: annotations},
		spec,
	})
	if err != nil {
		return "", fmt.Errorf("writing the %s %s: %w", kind.Kind, object.GetName(), err)
	}
	return string(text), nil
}
