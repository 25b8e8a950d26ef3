package routefeed

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func TestRequestsTravelAndNoneIsToldFromUnknown(t *testing.T) {
	var stats table.RequestStats
	stats.Observe(time.Millisecond, false)
	stats.Observe(time.Minute, true)
	called := table.Requests{checkout: {"us-east": stats, "": stats}, checkoutUDP: {"us-west": stats}}
	for name, want := range map[string]table.Requests{"not counted": nil, "not called": {}, "called": called} {
		got, err := reportFromPB(reportToPB(table.GatewayReport{Requests: want}))
		if d := cmp.Diff(want, got.Requests); err != nil || d != "" {
			t.Errorf("%s: %v %s", name, err, d)
		}
	}
	wild := requestsToPB(table.Requests{checkout: {"us-east": stats}})
	target := wild.Ports[0].Targets[0]
	target.Failed, target.Durations, target.FineOffset = 99, append(target.Durations, 7), 1000
	if got, _ := requestsFromPB(wild); got[checkout]["us-east"].Count != 2 || got[checkout]["us-east"].Failed != 2 {
		t.Errorf("impossible counts are read as %+v", got)
	}
	wild.Ports[0].Port.Port = 70_000
	if _, err := requestsFromPB(wild); err == nil {
		t.Error("port 70000 is accepted")
	}
}

func TestRequestsAreBounded(t *testing.T) {
	stats := table.RequestStats{Failed: 100_000}
	for i := range stats.Durations {
		stats.Durations[i] = 100_000
	}
	long, all := strings.Repeat("x", 63), table.Requests{}
	for n := range table.MaxReportedTargets + 1 {
		port := federation.ServicePort{Service: federation.ServiceName{Namespace: long, Name: fmt.Sprintf("%063d", n)}, Port: 8080}
		all[port] = map[federation.ClusterName]table.RequestStats{federation.ClusterName(long): stats}
	}
	message := requestsToPB(all)
	if size := proto.Size(message); size > 1200<<10 {
		t.Errorf("they take %d bytes of a report", size)
	}
	if got, err := requestsFromPB(message); err != nil || len(got) != table.MaxReportedTargets {
		t.Errorf("%d ports are read: %v", len(got), err)
	}
}
