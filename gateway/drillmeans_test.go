package gateway_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/sever"
	"github.com/causeway-mesh/causeway/gateway"
)

func withMeans(means ...federation.FaultMeans) func(*gateway.Config) {
	return func(c *gateway.Config) {
		hasty(c)
		c.FaultMeans = append([]federation.FaultMeans{}, means...)
	}
}

func TestEveryMeansMakesABlackHoleAndALoss(t *testing.T) {
	for _, means := range federation.DropMeans() {
		if _, err := sever.Choose([]federation.FaultMeans{means}); err != nil {
			t.Logf("%s does not work here: %v", means, err)
			continue
		}
		t.Run(string(means)+"/BlackHole", func(t *testing.T) {
			t.Parallel()
			n, egress := drilledWith(t, withMeans(means))
			kind := federation.FaultBlackHole
			n.reading(t, "a baseline", drillOrder(kind, false), func(r federation.DrillReading) bool { return r.From == "us-east" })
			n.reading(t, "the recovery", drillOrder(kind, true), func(r federation.DrillReading) bool {
				return r.Injected && r.Steady > 0 && r.Decided > 0 && r.To == "us-west"
			})
			want := []federation.FaultStatus{{Drill: "region", Run: "1", Gateway: "gw-1", Means: means}}
			if got := n.gw.Report().Faults; !slices.Equal(got, want) {
				t.Errorf("it reports %+v", got)
			}
			n.reading(t, "the fault's end", drillOrder(kind, false), func(r federation.DrillReading) bool { return r.Lifted })
			servedBy(t, egress, "us-east")
		})
		t.Run(string(means)+"/Loss", func(t *testing.T) {
			t.Parallel()
			n, _ := drilledWith(t, withMeans(means))
			order := drillOrder(federation.FaultLoss, true)
			order[0].Fault.Part = 200
			n.reading(t, "quick connections, and some that wait for a retransmission", order, func(r federation.DrillReading) bool {
				return r.Injected && r.To == "us-east" && slices.Max(r.During[:6]) > 0 && slices.Max(r.During[8:]) > 0 // up to 32 ms; over 128 ms
			})
		})
	}
}

func TestAGatewayWithoutMeansSaysSoAndShowsNoTime(t *testing.T) {
	n, egress := drilledWith(t, withMeans())
	await(t, "the obstacles", func() bool { return len(n.gw.Report().Obstacles) == 2 })
	kind := federation.FaultBlackHole
	n.reading(t, "a baseline", drillOrder(kind, false), func(r federation.DrillReading) bool { return r.From == "us-east" })
	r := n.reading(t, "the fault's failure", drillOrder(kind, true), func(r federation.DrillReading) bool { return r.Lifted })
	if r.Injected || r.Steady+r.FirstSuccess+r.Failback != 0 {
		t.Errorf("it has measured %+v", r)
	}
	if faults := n.gw.Report().Faults; len(faults) != 1 || !strings.Contains(faults[0].Failure, "MinTTL: not allowed") {
		t.Errorf("it reports %+v", faults)
	}
	servedBy(t, egress, "us-east")
}
