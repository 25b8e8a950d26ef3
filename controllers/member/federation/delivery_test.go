package federation

import (
	"testing"

	corev1 "k8s.io/api/core/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
)

func TestAPodChangesWhenTheCertificateThatItMountsDoes(t *testing.T) {
	r := newRig(t)
	r.create("mesh", nil)
	pod := func(secret string) *corev1.Pod {
		p := &corev1.Pod{Namespace: r.namespace, Name: secret, Spec: corev1.PodSpec{
			Containers: []corev1.Container{{Name: "main", Image: "x"}}, Volumes: []corev1.Volume{{Name: "identity", Secret: &corev1.SecretVolumeSource{SecretName: secret}}},
		}}
		controllertest.Create(t, kube, p)
		return p
	}
	gateway, other := pod(api.CertificateGateway), pod("other")
	changed := func(p *corev1.Pod) bool {
		before := p.ResourceVersion
		r.reconcile("mesh")
		return controllertest.Exists(t, kube, p) && p.ResourceVersion != before
	}
	for _, cert := range []string{"first", "renewed"} {
		r.secret(api.CertificateGateway, nil, []byte(cert), nil)
		if once, twice := changed(gateway), changed(gateway); !once || twice || changed(other) {
			t.Errorf("the %s certificate: want one change of the gateway's pod, and none of the other", cert)
		}
	}
}
