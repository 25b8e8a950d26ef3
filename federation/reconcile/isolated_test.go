package reconcile

import (
	"slices"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func TestAGatewayIsIsolatedOnlyWhileASiblingReachesAPeer(t *testing.T) {
	const now = time.Minute
	up := func(silence time.Duration) table.PathReport {
		return table.PathReport{State: table.PathUp, Silence: silence}
	}
	down := table.PathReport{State: table.PathDown, Silence: 2500 * time.Millisecond}
	type paths = []table.PathReport
	for name, c := range map[string]struct {
		own, siblings paths
		change        func(sibling *Gateway)
		want          bool
	}{
		"it reaches nobody":                  {own: paths{down, down}, siblings: paths{down, up(0)}, want: true},
		"it does not reach the only peer":    {own: paths{down}, siblings: paths{up(0)}, want: true},
		"it reaches one of two":              {own: paths{down, up(0)}, siblings: paths{up(0), up(0)}},
		"it has just started":                {own: paths{{State: table.PathUnknown, Silence: 2 * time.Second}}, siblings: paths{up(0)}},
		"it has no peers yet":                {siblings: paths{up(0)}},
		"both reach nobody":                  {own: paths{down}, siblings: paths{down}},
		"the sibling has yet to notice":      {own: paths{down}, siblings: paths{up(2400 * time.Millisecond)}},
		"the sibling's report is from then":  {own: paths{down}, siblings: paths{up(0)}, change: func(g *Gateway) { g.Heard -= 2 * time.Second }},
		"the sibling is draining":            {own: paths{down}, siblings: paths{up(0)}, change: func(g *Gateway) { g.Report.Draining = true }},
		"the sibling is silent":              {own: paths{down}, siblings: paths{up(0)}, change: func(g *Gateway) { g.Silent = true }},
		"the sibling is no longer connected": {own: paths{down}, siblings: paths{up(0)}, change: func(g *Gateway) { g.Connected = false }},
	} {
		sibling := Gateway{Connected: true, Heard: now, Report: table.GatewayReport{Instance: "b", Paths: c.siblings}}
		if c.change != nil {
			c.change(&sibling)
		}
		all := Gateways{"a": {Connected: true, Heard: now, Report: table.GatewayReport{Instance: "a", Paths: c.own}}, "b": sibling}
		views := all.views(&Spec{}, now)
		if got := []bool{views[0].Isolated, views[1].Isolated}; !slices.Equal(got, []bool{c.want, false}) {
			t.Errorf("%s: the gateway and its sibling are isolated: %v", name, got)
		}
	}
}
