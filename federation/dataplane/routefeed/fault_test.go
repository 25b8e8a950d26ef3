package routefeed

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
)

func TestObstaclesAndFaultsAreReported(t *testing.T) {
	want := wireReport()
	want.Obstacles = []federation.FaultObstacle{{Gateway: want.Instance, Kind: federation.FaultLoss, Cause: "no means"}}
	want.Faults = []federation.FaultStatus{{Drill: "d", Run: "1", Gateway: want.Instance, Means: federation.MeansMinTTL, Failure: "refused"}}
	got, err := reportFromPB(reportToPB(want))
	if d := cmp.Diff(want, got); err != nil || d != "" {
		t.Errorf("%v\n%s", err, d)
	}
}
