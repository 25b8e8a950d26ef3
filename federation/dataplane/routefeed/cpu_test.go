package routefeed

import (
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func TestAShortageOfCPUIsReportedWithinItsLimit(t *testing.T) {
	want := wireReport()
	shed := []table.ShedCalls{{Port: checkout, Calls: 9}, {Port: cart, Peer: "us-east", Calls: 1}}
	want.CPU = table.CPUReport{Millicores: 100, Waiting: 950, Shed: slices.Repeat(shed, table.MaxReportedShed)}
	want.CPU.Paced = slices.Repeat([]table.PacedPort{{Port: checkout, Share: 400}, {Port: cart, Share: 100}}, table.MaxReportedPaced)
	got, err := reportFromPB(reportToPB(want))
	want.CPU.Shed, want.CPU.Paced = want.CPU.Shed[:table.MaxReportedShed], want.CPU.Paced[:table.MaxReportedPaced]
	if d := cmp.Diff(want, got); err != nil || d != "" {
		t.Errorf("%v\n%s", err, d)
	}
}
