package drain

import (
	"strings"
	"testing"

	authenticationv1 "k8s.io/api/authentication/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
)

// The admission policy of config/rbac: who asked for a drain is what the API server knows.
func TestNobodyAsksForADrainInAnothersName(t *testing.T) {
	controllertest.Apply(t, kube, "../../../config/rbac/drains.yaml")
	var err error
	ask := func(by string) error {
		return kube.Create(t.Context(), &api.Drain{ObjectMeta: metav1.ObjectMeta{GenerateName: "d-"}, Spec: api.DrainSpec{Region: "eu-west", By: by}})
	}
	controllertest.Await(t, "the API server to know the policy", func() bool { err = ask("somebody else"); return err != nil })
	var self authenticationv1.SelfSubjectReview
	controllertest.Create(t, kube, &self)
	if name := self.Status.UserInfo.Username; !strings.Contains(err.Error(), name) || ask(name) != nil {
		t.Errorf("%s is told %v, and in the own name %v", name, err, ask(name))
	}
}
