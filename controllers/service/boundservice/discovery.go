package boundservice

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

// CopyDiscovery gives pods the labels and annotations by which monitoring finds service, so that it still finds the pods.
// It leaves out the labels by which a deployment tool would take pods for its own, and prune it.
func CopyDiscovery(pods, service *corev1.Service) {
	for key, value := range service.Labels {
		domain, _, _ := strings.Cut(key, "/")
		if !slices.ContainsFunc([]string{"fluxcd.io", "argoproj.io", "applyset.kubernetes.io", "k14s.io", api.GroupName}, func(tool string) bool { return strings.HasSuffix(domain, tool) }) {
			metav1.SetMetaDataLabel(&pods.ObjectMeta, key, value)
		}
	}
	for key, value := range service.Annotations {
		if strings.HasPrefix(key, "prometheus.io/") {
			metav1.SetMetaDataAnnotation(&pods.ObjectMeta, key, value)
		}
	}
	// ServiceMonitors select by this label, and Argo CD may track by it.
	if metav1.HasLabel(pods.ObjectMeta, "app.kubernetes.io/instance") {
		metav1.SetMetaDataAnnotation(&pods.ObjectMeta, "argocd.argoproj.io/sync-options", "Prune=false")
		metav1.SetMetaDataAnnotation(&pods.ObjectMeta, "argocd.argoproj.io/compare-options", "IgnoreExtraneous")
	}
}
