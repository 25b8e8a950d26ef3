package gateway_test

import (
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func TestADrainedClusterPrecedesOneWhoseCallsFail(t *testing.T) {
	t.Parallel()
	together(t, map[string]bool{"the preferred one fails": false, "a better last resort fails": true}, func(t *testing.T, lastResort bool) {
		b := throughPair.brownout(t, failsRequests, httpExport{})
		b.consumer.publish(t, func(x *table.Table) {
			route := x.Routes[port]
			route.Tiers = []table.Tier{
				{Targets: []table.Target{{Cluster: "us-east", Weight: 1, Share: 1000, LastResort: lastResort}}},
				{Targets: []table.Target{{Cluster: "us-west", Weight: 1, LastResort: true}}},
			}
			x.Routes[port] = route
		})
		b.load(t, posts(time.Minute))
		b.await(t, "40 calls at the preferred cluster", func() bool { return b.split(t, 40) == 0 })
		b.near.ill.Store(true)
		b.await(t, "36 of 40 calls at the drained cluster", func() bool { return b.split(t, 40) >= 36 })
	})
}

func TestAPodOfADrainedZoneServesWhileTheOthersFailTheirCheck(t *testing.T) {
	t.Parallel()
	eachPlacement(t, func(t *testing.T, at placement) {
		b := at.brownout(t, failsRequests, httpExport{degraded: federation.DegradedPolicy{Off: true}})
		b.near.ill.Store(true)
		b.exporter.publish(t, func(x *table.Table) {
			served := x.Served[port]
			served.Drained, served.Check = []string{b.far.address}, federation.HealthCheck{Protocol: federation.CheckHTTP, Path: "/", Interval: 5 * time.Minute}
			x.Served[port] = served
		})
		b.await(t, "the check", func() bool {
			r := b.exporter.gw.Report().Checks[port.Service]
			return r.Checked == 1 && r.Failing == 1 && r.DrainedPassing == 1
		})
		b.load(t, posts(time.Minute))
		if b.split(t, 20); b.near.calls.Load() != 1 {
			t.Errorf("the failing pod has had %d calls, with its one check", b.near.calls.Load())
		}
	})
}
