package resilience

import (
	"fmt"
	"testing"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func TestOnlyAClusterThatGetsCallsBackIsTested(t *testing.T) {
	route := func(targets ...table.Target) (r table.Route) {
		for _, target := range targets {
			r.Tiers = append(r.Tiers, table.Tier{Targets: []table.Target{target}})
		}
		return r
	}
	home := func(share uint16) table.Target { return table.Target{Cluster: "home", Share: share} }
	standby := func(share uint16) table.Target { return table.Target{Cluster: "standby", Share: share} }
	usual, drained := route(home(1000), standby(0)), route(standby(1000), table.Target{Cluster: "home", LastResort: true})
	for name, c := range map[string]struct {
		was, is table.Route
		want    string
	}{
		"pods are back":  {route(standby(1000)), route(home(100), standby(900)), "[home]"},
		"a further step": {route(home(900), standby(100)), usual, "[home]"},
		"a drain ends":   {drained, usual, "[home]"},
		"without shares": {route(standby(0)), route(home(0), standby(0)), "[home]"},
		"a new route":    {table.Route{}, usual, "[]"},
		"a failover":     {usual, route(standby(1000)), "[]"},
		"a spill":        {usual, route(home(700), standby(300)), "[]"},
		"a drain":        {usual, drained, "[]"},
	} {
		if got := fmt.Sprint(gainers(c.was, c.is)); got != c.want {
			t.Errorf("%s: %s, want %s", name, got, c.want)
		}
	}
}
