package routefeed

import (
	"errors"
	"maps"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/causeway-mesh/causeway/federation"
	pb "github.com/causeway-mesh/causeway/federation/dataplane/routefeed/feedpb"
	"github.com/causeway-mesh/causeway/federation/dataplane/routefeed/wiretest"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func TestPairsCrossTheFeedWithoutWhatCannotBeRead(t *testing.T) {
	back := federation.ServicePort{Service: federation.ServiceName{Namespace: "shop", Name: "back"}, Port: 53, Protocol: federation.UDP}
	want := table.Pairs{
		{CallPair: federation.CallPair{Caller: federation.ServiceName{Namespace: "shop", Name: "front"}, Port: back}, Cluster: "us-east"}: {Count: 9, Failed: 2, Left: 3, Time: time.Second, Open: 4},
		{CallPair: federation.CallPair{Port: back}}: {Count: 1},
	}
	now, err := proto.Marshal(&pb.Report{Pairs: pairsToPB(want)})
	var released pb.Report
	if err = errors.Join(err, proto.Unmarshal(wiretest.Bytes(t, "gateway-report-with-pairs", now), &released)); err != nil {
		t.Fatal(err)
	}
	sent := append(released.GetPairs(), &pb.PairCalls{Caller: "no name", Port: portToPB(back)}, &pb.PairCalls{})
	if got := pairsFromPB(sent); !maps.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestPairsNeverMakeAReportTooLargeForARelease(t *testing.T) {
	const released = 4 << 20
	report := &pb.Report{Instance: strings.Repeat("x", 3<<20)}
	for i := range uint32(2 * table.MaxReportedPairs) {
		report.Pairs = append(report.Pairs, &pb.PairCalls{Caller: strings.Repeat("x", 300), Count: i + 1})
	}
	msg := &pb.GatewayMessage{Report: report}
	if fitPairs(msg); proto.Size(msg) > released || len(report.GetPairs()) == 0 || report.GetPairs()[0].GetCount() != 2*table.MaxReportedPairs {
		t.Errorf("%d bytes with %d pairs, want the busiest within %d", proto.Size(msg), len(report.GetPairs()), released)
	}
}
