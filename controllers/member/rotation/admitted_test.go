package rotation

import (
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/rotation"
)

func TestTheAdmittedRootIsTheOneThatOtherMembersHold(t *testing.T) {
	rig := newRig(t, chartIssuer)
	inUse := string(rig.ca.Bundle())
	if got := must(rig.cli.Status(t.Context())).AdmittedRoots; got != inUse {
		t.Fatalf("the founder has recorded %q", got)
	}
	r := must(rig.begin(t.Context()))
	r.view = new(*r.view)
	for _, step := range []struct {
		change func()
		want   string
	}{
		{func() { r.status.value.AdmittedRoots = "recorded" }, inUse},
		{func() { r.audience.Peers = []rotation.Peer{{Name: "eu-west"}} }, "recorded"},
		{func() {
			r.view.Admissions = map[federation.ClusterName]federation.Admission{r.view.Self: {Bundle: "admitted"}}
		}, "admitted"},
		{func() { r.updates.value.Own = rotation.History{{Keys: rotation.Keys{Roots: "rotated"}}} }, "rotated"},
	} {
		if step.change(); r.admittedRoots() != step.want {
			t.Errorf("got %q, want %q", r.admittedRoots(), step.want)
		}
	}
}
