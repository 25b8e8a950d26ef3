package routefeed

import (
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func anOrder() federation.Order {
	return federation.Order{
		Drill: "region", Run: "r1", Inject: true, Measure: true, AtPods: true, TTL: federation.FaultTTL, Longest: time.Minute, Slow: time.Second,
		Fault: federation.Fault{Kind: federation.FaultLoss, Part: 50, Delay: time.Millisecond, Jitter: time.Millisecond},
		Cuts:  []federation.Cut{{Cluster: "us-east", Gateway: "gw-1", Own: "gw-2", Deaf: true, Service: checkout.Service}},
	}
}

func TestOrdersTravel(t *testing.T) {
	want := []federation.Order{anOrder()}
	got, err := ordersFromPB(ordersToPB(want).GetOrders())
	if d := cmp.Diff(want, got); err != nil || d != "" {
		t.Errorf("%v\n%s", err, d)
	}
}

func TestOrdersThatLastLongerThanAllowedAreRefused(t *testing.T) {
	for name, change := range map[string]func(*federation.Order){
		"for one word": func(o *federation.Order) { o.TTL = federation.FaultTTL + time.Millisecond },
		"in all":       func(o *federation.Order) { o.Longest = 2*federation.MaxDrill + time.Millisecond },
	} {
		o := anOrder()
		change(&o)
		if got, err := ordersFromPB(ordersToPB([]federation.Order{o}).GetOrders()); err == nil {
			t.Errorf("%s: taken as %+v", name, got)
		}
	}
}

func TestReadingsOfDrillsTravel(t *testing.T) {
	want := table.GatewayReport{Instance: "gw-0", Drills: []federation.DrillReading{{
		Drill: "region", Run: "r1", Service: checkout, From: "us-east", To: "us-west", Detected: 1 * time.Millisecond, Decided: 2 * time.Millisecond,
		Active: 3 * time.Millisecond, FirstSuccess: 4 * time.Millisecond, Steady: 5 * time.Millisecond, Connections: 6, Failed: 7, Slow: 8,
		Latency: 9 * time.Millisecond, Failback: 10 * time.Millisecond, FailbackFailed: 11, Before: []uint32{1}, During: []uint32{2, 3}, Injected: true, Lifted: true,
	}}}
	got, err := reportFromPB(reportToPB(want))
	if d := cmp.Diff(want, got); err != nil || d != "" {
		t.Errorf("%v\n%s", err, d)
	}
}

func TestAllPortsTravelsAsACheckThatIsNeverSent(t *testing.T) {
	want := anOrder()
	want.AllPorts = true
	got, err := ordersFromPB(ordersToPB([]federation.Order{want}).GetOrders())
	if d := cmp.Diff([]federation.Order{want}, got); err != nil || d != "" {
		t.Errorf("%v\n%s", err, d)
	}
}

func TestAReportHoldsTheReadingsOfAllPorts(t *testing.T) {
	for n, accepted := range map[int]bool{federation.MaxGatewayReadings: true, federation.MaxGatewayReadings + 1: false} {
		report := table.GatewayReport{Instance: "gw-0", Drills: slices.Repeat([]federation.DrillReading{{Service: checkout}}, n)}
		if _, err := reportFromPB(reportToPB(report)); (err == nil) != accepted {
			t.Errorf("%d readings: %v", n, err)
		}
	}
}
