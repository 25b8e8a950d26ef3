package drain

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

func TestANewLeaderDoesNotBeginARefusedDrain(t *testing.T) {
	r := newRig(t)
	r.view.NoAuthor = true
	d := r.ask(api.DrainSpec{Region: "eu-west"})
	r.look(d)
	r.view.NoAuthor, r.view.StoreSynced = false, false
	r.look(d)
	r.view.StoreSynced = true
	if r.want(d, metav1.ConditionFalse, api.ReasonForbidden); len(r.view.Drains) != 0 {
		t.Errorf("it has begun: %+v", r.view.Drains)
	}
}
