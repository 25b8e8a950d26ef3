package inflight

import (
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func TestAPlaceIsLostToABetterTierOnly(t *testing.T) {
	tier := func(c federation.ClusterName, last bool) table.Tier {
		return table.Tier{Targets: []table.Target{{Cluster: "x", LastResort: true}, {Cluster: c, LastResort: last}}}
	}
	share := func(c federation.ClusterName, share uint16) table.Tier {
		return table.Tier{Targets: []table.Target{{Cluster: c, Share: share}}}
	}
	for _, test := range []struct {
		name  string
		route table.Route
		want  bool
	}{
		{"it is the first", table.Route{Tiers: []table.Tier{tier("a", false), tier("b", false)}}, true},
		{"another is", table.Route{Tiers: []table.Tier{tier("b", false), tier("a", false)}}, false},
		{"another would be, and is ill", table.Route{Tiers: []table.Tier{tier("ill", false), tier("a", false)}}, true},
		{"the other one is a last resort", table.Route{Tiers: []table.Tier{tier("b", true), tier("a", false)}}, true},
		{"it has a share of what spills", table.Route{Tiers: []table.Tier{share("b", 900), share("a", 100)}}, true},
		{"all shares are another's", table.Route{Tiers: []table.Tier{share("a", 0), share("b", 1000)}}, false},
		{"who has all shares is ill", table.Route{Tiers: []table.Tier{share("ill", 1000), share("a", 0)}}, true},
		{"it drains, and is all there is", table.Route{Tiers: []table.Tier{tier("a", true)}}, true},
		{"it drains", table.Route{Tiers: []table.Tier{tier("a", true), tier("b", false)}}, false},
		{"it has gone, and nothing else is there", table.Route{}, true},
		{"it has gone", table.Route{Tiers: []table.Tier{tier("b", false)}}, false},
	} {
		if got := Preferred(test.route, "a", func(c federation.ClusterName) bool { return c != "ill" }); got != test.want {
			t.Errorf("%s: preferred %t, want %t", test.name, got, test.want)
		}
	}
}

type fakeConn struct {
	quiet   time.Duration
	evicted bool
}

func (c *fakeConn) Quiet() time.Duration { return c.quiet }
func (c *fakeConn) Evict()               { c.evicted = true }
