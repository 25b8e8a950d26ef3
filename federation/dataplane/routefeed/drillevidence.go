package routefeed

import (
	"math"

	"github.com/causeway-mesh/causeway/federation"
	pb "github.com/causeway-mesh/causeway/federation/dataplane/routefeed/feedpb"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func orderedChecksToPB(all []federation.OrderedCheck) (out []*pb.OrderedCheck) {
	for _, c := range all {
		r := c.Request
		one := &pb.OrderedCheck{Port: portToPB(c.Port), Health: checkToPB(c.Health), AppProtocol: c.AppProtocol,
			Method: string(r.Method), Path: r.Path, Status: uint32(r.Status), Contains: r.Contains, GrpcService: r.GRPCService}
		for _, cluster := range c.Clusters {
			one.Clusters = append(one.Clusters, string(cluster))
		}
		out = append(out, one)
	}
	return out
}

// orderedChecksFromPB leaves out those that this release may not send. They then prove nothing.
func orderedChecksFromPB(all []*pb.OrderedCheck, limit int) (out []federation.OrderedCheck) {
	for _, c := range all[:min(len(all), limit)] {
		port, err := portFromPB(c.GetPort())
		one := federation.OrderedCheck{Port: port, Health: checkFromPB(c.GetHealth()), AppProtocol: c.GetAppProtocol()}
		invalid := one.Health.Validate()
		if c.GetMethod() != "" {
			one.Request = federation.DrillCheck{Service: port.Service, Port: port.Port, Method: federation.CheckMethod(c.GetMethod()), Path: c.GetPath(),
				Status: uint16(min(c.GetStatus(), math.MaxUint16)), Contains: c.GetContains(), GRPCService: c.GetGrpcService()} //nolint:gosec // bounded
			invalid = one.Request.Validate()
		}
		for _, cluster := range c.GetClusters() {
			one.Clusters = append(one.Clusters, federation.ClusterName(cluster))
		}
		if probe := one.IsProbe() && one.AppProtocol != ""; err == nil && (invalid == nil || probe) {
			out = append(out, one)
		}
	}
	return out
}

func drillAnswersToPB(all []federation.DrillAnswers) (out []*pb.DrillAnswers) {
	for _, a := range all {
		out = append(out, &pb.DrillAnswers{Cluster: string(a.Cluster), Phase: string(a.Phase), Standby: a.Standby, Counts: a.Counts[:], Writes: answersToPB(a.Writes),
			Late: a.Late, Hung: a.Hung, P50Us: micros(a.P50), P99Us: micros(a.P99)})
	}
	return out
}

func drillAnswersFromPB(all []*pb.DrillAnswers) (out []federation.DrillAnswers) {
	for _, a := range all[:min(len(all), federation.MaxDrillAnswers)] {
		one := federation.DrillAnswers{Cluster: federation.ClusterName(a.GetCluster()), Phase: federation.DrillPhase(a.GetPhase()), Standby: a.GetStandby(),
			Late: a.GetLate(), Hung: a.GetHung(), P50: span(a.GetP50Us()), P99: span(a.GetP99Us())}
		copy(one.Writes[:], a.GetWrites())
		copy(one.Counts[:], a.GetCounts())
		out = append(out, one)
	}
	return out
}

func standbyChecksToPB(all []federation.StandbyCheck) (out []*pb.StandbyCheck) {
	for _, c := range all {
		out = append(out, &pb.StandbyCheck{Cluster: string(c.Cluster), Check: c.Check, Probe: c.Probe, Sent: c.Sent, Failed: c.Failed, Finding: c.Finding, Pending: c.Pending})
	}
	return out
}

func standbyChecksFromPB(all []*pb.StandbyCheck) (out []federation.StandbyCheck) {
	for _, c := range all[:min(len(all), federation.MaxCheckedStandbys)] {
		out = append(out, federation.StandbyCheck{Cluster: federation.ClusterName(c.GetCluster()), Check: c.GetCheck(), Probe: c.GetProbe(),
			Sent: c.GetSent(), Failed: c.GetFailed(), Finding: c.GetFinding(), Pending: c.GetPending()})
	}
	return out
}

// answersToPB leaves out the empty classes at the end.
func answersToPB(counts federation.AnswerCounts) []uint32 {
	out := counts[:]
	for len(out) > 0 && out[len(out)-1] == 0 {
		out = out[:len(out)-1]
	}
	return out
}

func looksToPB(all []table.LookResult) (out []*pb.LookResult) {
	for _, r := range all {
		out = append(out, &pb.LookResult{Look: r.Look, Port: portToPB(r.Port), Check: standbyChecksToPB([]federation.StandbyCheck{r.Check})[0]})
	}
	return out
}

func looksFromPB(all []*pb.LookResult) (out []table.LookResult) {
	for _, r := range all[:min(len(all), federation.MaxLooks*federation.MaxLookPorts)] {
		if port, err := portFromPB(r.GetPort()); err == nil {
			out = append(out, table.LookResult{Look: r.GetLook(), Port: port, Check: standbyChecksFromPB([]*pb.StandbyCheck{r.GetCheck()})[0]})
		}
	}
	return out
}
