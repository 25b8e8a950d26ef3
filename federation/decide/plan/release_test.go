package plan_test

import (
	"slices"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

func TestAPlanSaysWhichHoldsAnEditEnds(t *testing.T) {
	manual := func(after time.Duration, release uint32) federation.Policy {
		p := policy("p", 1, "us-east", "us-west")
		p.HoldAfter, p.Release = after, release
		return p
	}
	for name, c := range map[string]struct {
		edit federation.Policy
		ends bool
	}{
		"a higher number":    {manual(time.Minute, 3), true},
		"automatic failback": {manual(0, 0), true},
		"a lower number":     {manual(time.Minute, 1), false},
		"another time":       {manual(2*time.Minute, 2), false},
	} {
		w := world(manual(time.Minute, 2))
		w.Inputs.Holds = federation.Holds{checkout: {{Cluster: "us-east", Release: 2}}}
		p := mustMake(t, w, apply(c.edit))
		told, checked := slices.Contains(p.Policies[0].Releases, "shop/checkout in us-east"), slices.Contains(p.Look().Clusters, "us-east")
		if told != c.ends || checked != c.ends {
			t.Errorf("%s: told %t, checked %t", name, told, checked)
		}
	}
}
