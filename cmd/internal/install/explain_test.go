package install

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
)

func TestAFailedPullNamesTheSettingOfThatImage(t *testing.T) {
	for _, c := range []struct{ container, image, want, wrong string }{
		{"dns", "registry.k8s.io/coredns/coredns:v1.14.6", "--set dns.image=", "--image-repository"},
		{"dns", "mirror.example.org/resolver:1", "--set dns.image=", "--image-repository"},
		{"gateway", "causeway/causeway-gateway:1", "--image-repository", "dns.image"},
	} {
		for _, reason := range []string{"ErrImagePull", "ImagePullBackOff"} {
			got := podCause(&corev1.Pod{Status: corev1.PodStatus{ContainerStatuses: []corev1.ContainerStatus{{
				Name: c.container, Image: c.image, State: corev1.ContainerState{Waiting: &corev1.ContainerStateWaiting{Reason: reason}},
			}}}})
			if !strings.Contains(got, c.image) || !strings.Contains(got, c.want) || strings.Contains(got, c.wrong) {
				t.Errorf("got %q, want %s and %s, without %s", got, c.image, c.want, c.wrong)
			}
		}
	}
}
