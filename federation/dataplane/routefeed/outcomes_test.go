package routefeed

import (
	"errors"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"

	"github.com/causeway-mesh/causeway/federation"
	pb "github.com/causeway-mesh/causeway/federation/dataplane/routefeed/feedpb"
	"github.com/causeway-mesh/causeway/federation/dataplane/routefeed/wiretest"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func TestOutcomesCrossTheFeedWithoutWhatCannotBeRead(t *testing.T) {
	outcomes := table.Outcomes{
		Calls: table.Errors{table.ErrorRefused: 3}, Tries: table.Errors{table.ErrorStatus: 2}, Own5xx: 3, PodPort: 8080, Timeout: time.Second,
		Outliers: table.Outliers{Symptom: table.PodFails, Count: 2, Avoided: 1},
	}
	outcomes.Statuses.Add(401, 7)
	outcomes.Statuses.Add(14, 2)
	outliers := []table.Outlier{{Port: checkout, Address: "10.1.0.4:8080", Symptom: table.PodIsSlow, Avoided: true}}
	pools := map[federation.ServicePort]table.Pool{cart: {Open: 8, Busy: 7, Waiting: 5, LongestWait: time.Second}}
	now, err := proto.Marshal(&pb.Report{Outliers: outliersToPB(outliers), Pools: poolsToPB(pools),
		Requests: &pb.Requests{Ports: []*pb.PortRequests{{Targets: []*pb.TargetRequests{{Outcomes: outcomesToPB(&outcomes)}}}}}})
	var released pb.Report
	if err = errors.Join(err, proto.Unmarshal(wiretest.Bytes(t, "gateway-report-with-outcomes", now), &released)); err != nil {
		t.Fatal(err)
	}
	sent := released.GetRequests().GetPorts()[0].GetTargets()[0].GetOutcomes()
	sent.Calls, sent.Statuses = append(sent.Calls, 1<<31, 1, 5), append(sent.Statuses, 1<<16+401, 1, 2000, 1, 401)
	badOutliers := []*pb.Outlier{{}, {Port: portToPB(cart), Address: "<b>", Symptom: 1}, {Port: portToPB(cart), Address: "10.1.0.4:80", Symptom: 257}}
	got := []any{outcomesFromPB(sent), outliersFromPB(append(released.GetOutliers(), badOutliers...)), poolsFromPB(append(released.GetPools(), &pb.OpenConnections{}))}
	if diff := cmp.Diff([]any{outcomes, outliers, pools}, got); diff != "" {
		t.Error(diff)
	}
}
