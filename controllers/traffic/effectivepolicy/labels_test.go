package effectivepolicy

import (
	"testing"

	"github.com/causeway-mesh/causeway/controllers/runtime/tenantlabels"
)

func TestAnEffectivePolicyFollowsTheTenantLabels(t *testing.T) {
	r := newRig(t)
	r.hold("first", 1, []string{"checkout"}, "us-west")
	for _, team := range []string{"shop", "platform"} {
		setting, err := tenantlabels.FromEnv(func(name string) string { return map[string]string{tenantlabels.FixedVariable: "team=" + team}[name] })
		if err != nil {
			t.Fatal(err)
		}
		r.labels = setting
		r.look()
		if got := r.get("us-east.first").Labels; got["team"] != team {
			t.Errorf("got the labels %v, want team=%s", got, team)
		}
	}
}
