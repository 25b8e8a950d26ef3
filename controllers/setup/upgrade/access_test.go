package upgrade_test

import (
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"
	"sigs.k8s.io/yaml"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/setup/upgrade"
	"github.com/causeway-mesh/causeway/federation/version"
)

func TestAnExportThatWillCloseIsListedUntilItsManifestIsApplied(t *testing.T) {
	from, namespace := installed(t, "dev", "mine", version.Latest().Schema), controllertest.Namespace(t, kube, "shop")
	listed := func() (out upgrade.Changes) {
		t.Helper()
		changes, err := upgrade.Find(t.Context(), kube, from, upgrade.Values{})
		if err != nil {
			t.Fatal(err)
		}
		for _, c := range changes {
			if c.Object == "ServiceExport "+namespace+"/db" {
				out = append(out, c)
			}
		}
		return out
	}
	controllertest.Create(t, kube, &corev1.Service{
		Namespace: namespace, Name: "db", Spec: corev1.ServiceSpec{Selector: map[string]string{"app": "db"}, Ports: []corev1.ServicePort{{Port: 5432}}},
	})
	controllertest.Create(t, kube, &mcs.ServiceExport{Namespace: namespace, Name: "db"})
	if got := listed(); len(got) > 0 {
		t.Fatalf("an unrestricted export is listed:\n%s", got)
	}

	controllertest.Create(t, kube, &networkingv1.NetworkPolicy{Namespace: namespace, Name: "deny"})
	got := listed()
	if len(got) != 1 || !strings.Contains(got[0].Effect, "NetworkPolicy deny") {
		t.Fatalf("got:\n%s", got)
	}
	var keep api.AccessPolicy
	if err := yaml.UnmarshalStrict([]byte(got[0].Manifest), &keep); err != nil {
		t.Fatal(err)
	}
	controllertest.Create(t, kube, &keep)
	if got := listed(); len(got) > 0 {
		t.Errorf("it is still listed:\n%s", got)
	}
}
