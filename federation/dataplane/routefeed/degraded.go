package routefeed

import (
	"fmt"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	pb "github.com/causeway-mesh/causeway/federation/dataplane/routefeed/feedpb"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func degradedPolicyToPB(p federation.DegradedPolicy) *pb.DegradedPolicy {
	if p == (federation.DegradedPolicy{}) {
		return nil
	}
	return &pb.DegradedPolicy{Off: p.Off, FailuresOnly: p.FailuresOnly, AvailabilityPpm: p.Objectives.Availability, LatencyP99Us: micros(p.Objectives.LatencyP99), Responses: p.Objectives.Responses,
		DwellMs: ageToPB(p.Dwell), RampMs: ageToPB(p.Ramp)}
}

func degradedPolicyFromPB(p *pb.DegradedPolicy) federation.DegradedPolicy {
	return federation.DegradedPolicy{
		Off: p.GetOff(), FailuresOnly: p.GetFailuresOnly(), Dwell: ageFromPB(p.GetDwellMs()), Ramp: ageFromPB(p.GetRampMs()),
		Objectives: federation.Objectives{Availability: min(p.GetAvailabilityPpm(), million), LatencyP99: latencyFromPB(p.GetLatencyP99Us()), Responses: p.GetResponses()},
	}
}

func podPolicyToPB(p table.PodPolicy) *pb.PodPolicy {
	if p.Equal(table.PodPolicy{}) {
		return nil
	}
	return &pb.PodPolicy{Action: string(p.Action), LatencyP99Us: micros(p.LatencyP99), FailureCodes: failureCodesToPB(p.FailureCodes)}
}

func podPolicyFromPB(p *pb.PodPolicy) table.PodPolicy {
	return table.PodPolicy{Action: federation.DegradedAction(p.GetAction()), LatencyP99: latencyFromPB(p.GetLatencyP99Us()), FailureCodes: failureCodesFromPB(p.GetFailureCodes())}
}

func latencyFromPB(microseconds uint64) time.Duration {
	return time.Duration(min(microseconds, maxSlowest)) * time.Microsecond //nolint:gosec // bounded
}

func degradationToPB(d federation.Degradation) *pb.Degradation {
	if d == (federation.Degradation{}) {
		return nil
	}
	return &pb.Degradation{
		Symptom: string(d.Symptom), LimitUs: micros(d.Limit),
		Here: uint32(d.Here), There: uint32(d.There), Other: string(d.Other), Moved: uint32(d.Moved),
		Only: string(d.Only), Veto: vetoToPB(d.Veto), Needs: string(d.Needs),
	}
}

// degradationFromPB keeps a symptom that it does not know: the target is degraded all the same.
func degradationFromPB(d *pb.Degradation) federation.Degradation {
	return federation.Degradation{
		Symptom: federation.Symptom(d.GetSymptom()), Limit: latencyFromPB(d.GetLimitUs()),
		Here: perMille(d.GetHere()), There: perMille(d.GetThere()), Other: federation.ClusterName(d.GetOther()), Moved: perMille(d.GetMoved()),
		Only: federation.CallClass(d.GetOnly()), Veto: vetoFromPB(d.GetVeto()), Needs: federation.MoveSetting(d.GetNeeds()),
	}
}

func vetoToPB(v federation.Veto) *pb.Veto {
	if v == (federation.Veto{}) {
		return nil
	}
	return &pb.Veto{Cluster: string(v.Cluster), Symptom: string(v.Symptom), Share: uint32(v.Share), TakenBack: v.TakenBack}
}

func vetoFromPB(v *pb.Veto) federation.Veto {
	return federation.Veto{Cluster: federation.ClusterName(v.GetCluster()), Symptom: federation.Symptom(v.GetSymptom()), Share: perMille(v.GetShare()), TakenBack: v.GetTakenBack()}
}

func failureCodesToPB(codes []int) (out []uint32) {
	for _, code := range codes {
		out = append(out, uint32(code)) //nolint:gosec // a status
	}
	return out
}

func failureCodesFromPB(codes []uint32) (out []int) {
	for _, code := range codes[:min(len(codes), federation.MaxPolicyList)] {
		if code >= federation.MinRetryCode && code <= federation.MaxRetryCode {
			out = append(out, int(code))
		}
	}
	return out
}

func degradedToPB(targets []table.DegradedTarget) []*pb.DegradedTarget {
	var out []*pb.DegradedTarget
	for _, t := range targets[:min(len(targets), table.MaxReportedDegraded)] {
		out = append(out, &pb.DegradedTarget{Port: portToPB(t.Port), Cluster: string(t.Cluster), Evidence: degradationToPB(t.Degradation), FailedAgoUs: micros(t.FailedAgo), Open: t.Open})
	}
	return out
}

func degradedFromPB(targets []*pb.DegradedTarget) ([]table.DegradedTarget, error) {
	var out []table.DegradedTarget
	for _, t := range targets[:min(len(targets), table.MaxReportedDegraded)] { // a later release may report more
		port, err := portFromPB(t.GetPort())
		if err != nil {
			return nil, fmt.Errorf("reading the degraded targets: %w", err)
		}
		out = append(out, table.DegradedTarget{Port: port, Cluster: federation.ClusterName(t.GetCluster()), Degradation: degradationFromPB(t.GetEvidence()), FailedAgo: span(t.GetFailedAgoUs()), Open: t.GetOpen()})
	}
	return out, nil
}
