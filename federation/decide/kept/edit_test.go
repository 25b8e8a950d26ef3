package kept_test

import (
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

func TestAPolicyThatIsEditedToLeaveTheServiceEndsAtOnce(t *testing.T) {
	edit := func(c *cluster) { c.Access, c.OtherAccess = nil, []string{"c"} }
	for name, test := range map[string]struct {
		before func(*world)
		want   string
	}{
		"beside its export":       {func(*world) {}, everybody},
		"after its export":        {func(w *world) { w.unexport("a") }, everybody},
		"while another goes":      {func(w *world) { w.allow("a", "c", "d") }, "d"},
		"a new one ends no other": {func(w *world) { w.unexport("a"); w.allow("a") }, "c"},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, "a", "b")
			w.allow("a", "c")
			test.before(w)
			w.change("a", edit)
			w.serves("b", test.want)
		})
	}
}

func TestASweptPolicyLeavesItsResidency(t *testing.T) {
	w := newWorld(t, "b")
	w.deny("a", nil, "west")
	w.clusters["a"].Swept = []uint64{w.policies[0].Order}
	w.setPolicies()
	w.wait(time.Hour)
	w.denies("west")
}

func TestTheResidencyOfARefusedSpecEndsWhenANewerOneIsAccepted(t *testing.T) {
	version := func(generation int64, denied ...federation.Region) *federation.Policy {
		p := &federation.Policy{ID: federation.PolicyID{Origin: "a", Namespace: "shop", Name: "p"}, Order: 100, Observed: generation}
		p.Generation, p.Targets, p.Residency.DeniedRegions = generation, []federation.ServiceName{checkout}, denied
		return p
	}
	part := version(2, "west").ResidencyPart()
	part.Order = 101
	for name, test := range map[string]struct {
		next [][]*federation.Policy
		want []federation.Region
	}{
		"the spec is corrected":              {[][]*federation.Policy{{version(3), &part}, {version(3)}}, nil},
		"only the earlier spec is left":      {[][]*federation.Policy{{version(1)}}, []federation.Region{"west"}},
		"another policy takes its name late": {[][]*federation.Policy{nil, {version(3)}}, []federation.Region{"west"}},
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t, "a", "b")
			w.setPolicies(version(1), &part)
			w.unexport("a")
			for _, policies := range test.next {
				w.setPolicies(policies...)
			}
			w.denies(test.want...)
			w.wait(time.Hour)
			w.denies(test.want...)
		})
	}
}
