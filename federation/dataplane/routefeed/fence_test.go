package routefeed

import (
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func TestAGatewayThatCannotFenceRefusesAFencedPort(t *testing.T) {
	port := federation.ServicePort{Service: federation.ServiceName{Namespace: "shop", Name: "db"}, Port: 5432}
	served := table.Served{
		Port: port, Fence: table.Fence{On: true, Policy: federation.PolicyID{Origin: "a", Namespace: "shop", Name: "db"}, Lease: time.Minute},
		Residencies: []table.BoundResidency{{Residency: federation.Residency{DeniedRegions: []federation.Region{"moon"}}}},
	}
	sent := servedToPB(served)
	if got, err := servedFromPB(sent); err != nil || !got.Equal(served) {
		t.Errorf("got %+v, %v", got, err)
	}
	served.Residencies = residenciesFromPB(sent.GetResidencies()) // as such a gateway reads them
	old := table.Table{Self: "a", Place: table.Place{Attested: true, Location: federation.Location{Region: "earth"}}, Served: map[federation.ServicePort]table.Served{port: served}}
	if old.Permits(port, "a", 0) == nil {
		t.Error("it serves the port")
	}
}

func TestADelayedClockReadingOnlyShortensALease(t *testing.T) {
	var clock gatewayClock
	if clock.message(confirmation{at: time.Now()}) != nil {
		t.Error("a gateway that tells no clock gets a confirmation")
	}
	before := time.Now()
	clock.read(time.Hour.Microseconds())
	if got := clock.message(confirmation{at: before}).GetConfirmation().GetClockUs(); got > time.Hour.Microseconds() || got < 59*time.Minute.Microseconds() {
		t.Errorf("a moment before the reading of one hour is %d µs", got)
	}
}
