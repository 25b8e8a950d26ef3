package gateway_test

import (
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
)

// Nothing but the drill's own probes calls the service.
func TestABrownoutDrillMovesTrafficAndMeasuresItOnRequests(t *testing.T) {
	inParallel(t, []string{"Error,http", "Hang,http", "Error,grpc", "Error,h2c", "Error,tcp", "Hang,tcp"}, func(t *testing.T, name string) {
		kind, appProtocol, _ := strings.Cut(name, ",")
		pods := func(region string) []string {
			if appProtocol == "grpc" {
				return []string{interopPod(t)}
			}
			return startWebPods(t, region, 2).addresses
		}
		s := throughPair.importsWithoutStalls(t, httpExport{pods: pods("east"), spare: pods("west"), appProtocol: appProtocol})
		fault := federation.Fault{Kind: federation.FaultKind(kind)}
		s.consumer.reading(t, "a baseline", podOrders("eu-west", fault, false), func(r federation.DrillReading) bool { return r.From == "us-east" })
		s.sicken(t, fault)
		r := s.consumer.reading(t, "the recovery", podOrders("eu-west", fault, true), func(r federation.DrillReading) bool {
			return r.Steady > 0 && r.Decided > 0 && r.To == "us-west"
		})
		t.Logf("detected after %s, decided after %s, steady after %s; %d of %d probes failed", r.Detected, r.Decided, r.Steady, r.Failed, r.Connections)
		if r.Failed == 0 || r.Detected == 0 || r.Detected > r.Decided {
			t.Errorf("it has measured %+v", r)
		}
		if calls := s.consumer.gw.Report().Calls[port]; calls.Outcomes > 0 {
			t.Errorf("probes count as clients' calls: %+v", calls)
		}
	})
}
