package table_test

import (
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func TestATableRestrictsIfAnyOfItsRulesCanForbid(t *testing.T) {
	port := federation.ServicePort{Service: federation.ServiceName{Namespace: "shop", Name: "cart"}, Port: 80}
	fresh := []table.BoundResidency{{Residency: federation.Residency{MaxPolicyAge: time.Second}}}
	for mix := range 1 << 4 {
		route, served, tbl := table.Route{Port: port}, table.Served{Port: port}, table.Table{Self: "eu"}
		if route.Fence.On = mix&1 != 0; mix&2 != 0 {
			route.Residencies = fresh
		}
		if mix&4 != 0 {
			served.Residencies = fresh
		}
		if tbl.Served = map[federation.ServicePort]table.Served{port: served}; mix&8 != 0 {
			tbl.PodRoutes = map[table.PodPort]table.Route{{Port: port}: route}
		} else {
			tbl.Routes = map[federation.ServicePort]table.Route{port: route}
		}
		forbids := tbl.Permits(port, "us", time.Minute) != nil || tbl.PermitsTarget(port, "us", time.Minute) != nil
		if tbl.Restricts() != forbids {
			t.Errorf("mix %04b: Restricts is %t, but a call is forbidden: %t", mix, !forbids, forbids)
		}
	}
}
