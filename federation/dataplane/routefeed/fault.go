package routefeed

import (
	"github.com/causeway-mesh/causeway/federation"
	pb "github.com/causeway-mesh/causeway/federation/dataplane/routefeed/feedpb"
)

func obstaclesToPB(in []federation.FaultObstacle) []*pb.FaultObstacle {
	var out []*pb.FaultObstacle
	for _, o := range in {
		out = append(out, &pb.FaultObstacle{Kind: string(o.Kind), Cause: o.Cause})
	}
	return out
}

// obstaclesFromPB reads at most federation.MaxFaultReports obstacles of a gateway.
func obstaclesFromPB(gateway string, in []*pb.FaultObstacle) []federation.FaultObstacle {
	var out []federation.FaultObstacle
	for _, o := range in[:min(len(in), federation.MaxFaultReports)] {
		out = append(out, federation.FaultObstacle{Gateway: gateway, Kind: federation.FaultKind(o.GetKind()), Cause: o.GetCause()})
	}
	return out
}

func faultsToPB(in []federation.FaultStatus) []*pb.FaultStatus {
	var out []*pb.FaultStatus
	for _, s := range in {
		out = append(out, &pb.FaultStatus{Drill: s.Drill, Run: s.Run, Means: string(s.Means), Failure: s.Failure})
	}
	return out
}

// faultsFromPB reads at most federation.MaxFaultReports statuses of a gateway.
func faultsFromPB(gateway string, in []*pb.FaultStatus) []federation.FaultStatus {
	var out []federation.FaultStatus
	for _, s := range in[:min(len(in), federation.MaxFaultReports)] {
		out = append(out, federation.FaultStatus{
			Drill: s.GetDrill(), Run: s.GetRun(), Gateway: gateway, Means: federation.FaultMeans(s.GetMeans()), Failure: s.GetFailure(),
		})
	}
	return out
}
