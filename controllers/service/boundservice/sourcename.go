package boundservice

import (
	"context"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

// SourceName names the Service that has the pods of an export with these annotations. An export that a sync has made anew lacks the
// annotation that `bind --always` had set, so the Service to which that command has moved the selector counts without it.
func SourceName(ctx context.Context, kube client.Reader, service *corev1.Service, annotations map[string]string) (string, error) {
	if name, stated := annotations[api.AnnotationEndpointsFrom]; stated {
		return name, nil
	}
	if SelectsPods(service) {
		return service.Name, nil
	}
	var pods corev1.Service
	err := kube.Get(ctx, client.ObjectKey{Namespace: service.Namespace, Name: service.Name + PodsSuffix}, &pods)
	if err == nil && HoldsSelector(&pods, service.Name) {
		return pods.Name, nil
	}
	return service.Name, client.IgnoreNotFound(err)
}
