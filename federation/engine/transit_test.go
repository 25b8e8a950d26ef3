package engine

import (
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

func TestMetricsTellACutLinkFromOneThatCannotExist(t *testing.T) {
	member := func(name federation.ClusterName, address string, via ...federation.ClusterName) reconcile.MemberView {
		return reconcile.MemberView{Member: federation.Member{Name: name, Gateways: []federation.GatewayAddress{{Address: address}}}, Self: name == "a", Via: via}
	}
	reg, m := prometheus.NewRegistry(), newViewMetrics()
	reg.MustRegister(m)
	m.shown.Store(&reconcile.View{Leading: true, Members: []reconcile.MemberView{
		member("a", "a"+outboundSuffix), member("b", "b"+outboundSuffix, "d"), member("c", "10.0.0.3:15443", "d"), member("d", "10.0.0.4:15443"),
	}})
	want := []string{"causeway_engine_relays link=direct peer=c 1", "causeway_engine_relays link=direct peer=d 0", "causeway_engine_relays link=none peer=b 1"}
	if d := cmp.Diff(want, values(t, reg, "causeway_engine_relays")); d != "" {
		t.Error(d)
	}
}
