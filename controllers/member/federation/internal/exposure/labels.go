package exposure

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

// copyUsersLabels gives an object the labels that the user has put on one of the chart's Services, which an admission
// rule may require. It leaves out those by which Causeway, Kubernetes and deployment tools would take the object for the chart's.
func copyUsersLabels(to *metav1.ObjectMeta, from *corev1.Service) {
	for key, value := range from.Labels {
		domain, _, _ := strings.Cut(key, "/")
		if !slices.ContainsFunc([]string{api.GroupName, "kubernetes.io", "helm.sh", "argoproj.io", "fluxcd.io", "k14s.io"}, func(tool string) bool { return strings.HasSuffix(domain, tool) }) {
			metav1.SetMetaDataLabel(to, key, value)
		}
	}
}
