package drain

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

func TestANewLeaderDoesNotBeginARefusedDrain(t *testing.T) {
	r := newRig(t)
	r.fake.view.NoAuthor = true
	d := r.ask(api.DrainSpec{Region: "eu-west"})
	r.look(d)
	r.fake.view.NoAuthor, r.fake.view.StoreSynced = false, false
	r.look(d)
	r.fake.view.StoreSynced = true
	if r.want(d, metav1.ConditionFalse, api.ReasonForbidden); len(r.fake.view.Drains) != 0 {
		t.Errorf("it has begun: %+v", r.fake.view.Drains)
	}
}
