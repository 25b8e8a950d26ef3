package check

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

func TestAMissingReferenceFailsStrictOnlyWhereMembersAreDeclared(t *testing.T) {
	for members := range 2 {
		f := &api.MeshFederation{}
		f.Spec.Members = make([]api.DeclaredMember, members)
		f.Status.Conditions = []metav1.Condition{{Type: api.ConditionSafeToRebuild, Status: metav1.ConditionFalse, Message: "no reference"}}
		got := checkManifests(judge{federation: f})
		if len(got) != 1 || got[0].Status != Warning || got[0].Advisory != (members == 0) {
			t.Errorf("with %d members: %+v", members, got)
		}
	}
}
