package routefeed

import (
	"math"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
	pb "github.com/causeway-mesh/causeway/federation/dataplane/routefeed/feedpb"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func withDegraded(sequence uint64, policy federation.DegradedPolicy) table.Table {
	t := wireTable()
	route := t.Routes[checkout]
	t.Version.Sequence, route.Degraded = sequence, policy
	t.Routes[checkout] = route
	return t
}

func strictDegraded() federation.DegradedPolicy {
	return federation.DegradedPolicy{Off: true, Objectives: federation.Objectives{Availability: 999_000, LatencyP99: 800 * time.Millisecond}}
}

func degradedReport() table.GatewayReport {
	return table.GatewayReport{
		Instance: "gw-0",
		Paths: []table.PathReport{{
			Cluster: "us-east", Address: "10.0.0.1:15443", State: table.PathUp,
			Degraded: federation.Degradation{Symptom: federation.SymptomLoss, Here: 200},
		}},
		Degraded: []table.DegradedTarget{
			{Port: checkout, Cluster: "us-east", Degradation: federation.Degradation{
				Symptom: federation.SymptomSlow, Limit: 800 * time.Millisecond, Here: 410, There: 10, Other: "us-west", Moved: 950,
			}},
			{Port: cart, Cluster: "eu-west", Degradation: federation.Degradation{Symptom: federation.SymptomFailed, Here: 1000}},
		},
	}
}

func TestWireDegradedPolicyKeepsItsMeaning(t *testing.T) {
	want := withDegraded(8, strictDegraded())
	var stored pb.OperatorMessage
	fixture(t, "operator-full-with-degraded", full(want), &stored)
	got, err := (&Client{}).next(nil, &stored)
	if d := cmp.Diff(want, got); err != nil || d != "" {
		t.Errorf("%v\n%s", err, d)
	}
}

func TestWireDegradedTargetsAndPathsKeepTheirMeaning(t *testing.T) {
	var stored pb.GatewayMessage
	fixture(t, "gateway-report-with-degraded", &pb.GatewayMessage{Report: reportToPB(degradedReport())}, &stored)
	for _, report := range []*pb.Report{stored.GetReport(), reportToPB(degradedReport())} {
		got, err := reportFromPB(report)
		if d := cmp.Diff(degradedReport(), got); err != nil || d != "" {
			t.Errorf("%v\n%s", err, d)
		}
	}
}

func TestAChangeOfOnlyTheDegradedPolicyTravelsInADeltaAndIsKept(t *testing.T) {
	held := wireTable()
	for _, policy := range []federation.DegradedPolicy{strictDegraded(), {Off: true}, {}} {
		want := withDegraded(held.Version.Sequence+1, policy)
		got, err := apply(held, diff(held, want))
		if d := cmp.Diff(want, got); err != nil || d != "" {
			t.Fatalf("delta: %v\n%s", err, d)
		}
		data, err := Encode(got)
		if err != nil {
			t.Fatal(err)
		}
		held, err = Decode(data)
		if d := cmp.Diff(want, held); err != nil || d != "" {
			t.Fatalf("kept: %v\n%s", err, d)
		}
	}
}

func TestDegradedTargetsBeyondTheirBoundsAreCutDown(t *testing.T) {
	wild := &pb.DegradedTarget{Port: portToPB(cart), Cluster: "us-east", Evidence: &pb.Degradation{
		Symptom: "OfALaterRelease", LimitUs: math.MaxUint64, Here: math.MaxUint32, There: 1001, Moved: 65_536,
	}}
	got, err := reportFromPB(&pb.Report{Degraded: slices.Repeat([]*pb.DegradedTarget{wild}, table.MaxReportedDegraded+1)})
	if err != nil || len(got.Degraded) != table.MaxReportedDegraded {
		t.Fatalf("%d targets, %v", len(got.Degraded), err)
	}
	want := federation.Degradation{Symptom: "OfALaterRelease", Limit: time.Hour, Here: 1000, There: 1000, Moved: 1000}
	if got.Degraded[0].Degradation != want {
		t.Errorf("got %#v", got.Degraded[0].Degradation)
	}
	wild.Port.Port = 70_000
	if _, err := reportFromPB(&pb.Report{Degraded: []*pb.DegradedTarget{wild}}); err == nil {
		t.Error("port 70000 is taken")
	}
}
