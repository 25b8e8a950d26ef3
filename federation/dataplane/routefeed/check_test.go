package routefeed

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func TestHealthCheckTravelsWithItsPortUnlessItCannotBeRun(t *testing.T) {
	for check, kept := range map[federation.HealthCheck]bool{
		{Protocol: federation.CheckHTTPS, Path: "/up", Interval: 2 * time.Second}: true,
		{Protocol: federation.CheckGRPC, Service: "cart", Interval: time.Minute}:  true,
		{Protocol: federation.CheckHTTP, Path: "/"}:                               false,
		{Protocol: "OfALaterRelease", Interval: time.Second}:                      false,
	} {
		want := table.Served{Port: checkout, Endpoints: []string{"10.1.0.4:8080"}, Check: check}
		got, err := servedFromPB(servedToPB(want))
		if !kept {
			want.Check = federation.HealthCheck{}
		}
		if err != nil || !got.Equal(want) {
			t.Errorf("%+v arrives as %+v, %v", check, got, err)
		}
	}
}

func TestCheckResultsAreReportedWithinTheirBounds(t *testing.T) {
	sent, want := wireReport(), wireReport()
	sent.Checks = map[federation.ServiceName]table.CheckResult{
		checkout.Service: {Checked: 3},
		cart.Service:     {Checked: 2, Failing: 5, Cause: "x" + strings.Repeat("é", table.MaxCheckCause)},
	}
	want.Checks = map[federation.ServiceName]table.CheckResult{
		checkout.Service: {Checked: 3},
		cart.Service:     {Checked: 2, Failing: 2, Cause: "x" + strings.Repeat("é", table.MaxCheckCause/2-1)},
	}
	got, err := reportFromPB(reportToPB(sent))
	if d := cmp.Diff(want, got); err != nil || d != "" {
		t.Errorf("%v\n%s", err, d)
	}
}
