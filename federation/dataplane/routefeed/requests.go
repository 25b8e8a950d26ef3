package routefeed

import (
	"fmt"
	"maps"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	pb "github.com/causeway-mesh/causeway/federation/dataplane/routefeed/feedpb"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func requestsToPB(requests table.Requests) *pb.Requests {
	if requests == nil {
		return nil
	}
	out := &pb.Requests{}
	for _, port := range slices.SortedFunc(maps.Keys(requests), federation.ServicePort.Compare) {
		one := &pb.PortRequests{Port: portToPB(port)}
		for _, cluster := range slices.Sorted(maps.Keys(requests[port])) {
			one.Targets = append(one.Targets, statsToPB(cluster, requests[port][cluster]))
		}
		out.Ports = append(out.Ports, one)
	}
	return out
}

func requestsFromPB(in *pb.Requests) (table.Requests, error) {
	if in == nil {
		return nil, nil
	}
	out, left := table.Requests{}, table.MaxReportedTargets
	for _, p := range in.GetPorts() {
		if left -= max(1, len(p.GetTargets())); left < 0 {
			break // a later release may report more
		}
		port, err := portFromPB(p.GetPort())
		if err != nil {
			return nil, fmt.Errorf("reading the counts of requests: %w", err)
		}
		out[port] = make(map[federation.ClusterName]table.RequestStats, len(p.GetTargets()))
		for _, t := range p.GetTargets() {
			out[port][federation.ClusterName(t.GetCluster())] = statsFromPB(t)
		}
	}
	return out, nil
}

func statsToPB(cluster federation.ClusterName, s table.RequestStats) *pb.TargetRequests {
	out := &pb.TargetRequests{Cluster: string(cluster), Failed: s.Failed, Denied: s.Denied, Durations: s.Durations[:], Split: splitToPB(&s.Split)}
	out.Answers, out.Writes, out.Outcomes = answersToPB(s.Answers), answersToPB(s.Writes), outcomesToPB(&s.Outcomes)
	if s.Statuses != [len(s.Statuses)]uint32{} {
		out.Statuses = s.Statuses[:]
	}
	out.FineOffset, out.Fine = bucketsInUse(s.Fine[:])
	return out
}

// bucketsInUse drops the empty buckets at both ends of a histogram.
func bucketsInUse(all []uint32) (offset uint32, used []uint32) {
	for used = all; len(used) > 0 && used[len(used)-1] == 0; {
		used = used[:len(used)-1]
	}
	for len(used) > 0 && used[0] == 0 {
		used, offset = used[1:], offset+1
	}
	return offset, used
}

func statsFromPB(t *pb.TargetRequests) (s table.RequestStats) {
	copy(s.Answers[:], t.GetAnswers())
	copy(s.Writes[:], t.GetWrites())
	copy(s.Statuses[:], t.GetStatuses())
	copy(s.Durations[:], t.GetDurations())
	copy(s.Fine[min(int(t.GetFineOffset()), len(s.Fine)):], t.GetFine())
	for _, n := range s.Durations {
		s.Count += n
	}
	s.Failed, s.Denied, s.Split = min(t.GetFailed(), s.Count), min(t.GetDenied(), s.Count), splitFromPB(t.GetSplit())
	s.Outcomes = outcomesFromPB(t.GetOutcomes())
	s.Outcomes.Own5xx = min(s.Outcomes.Own5xx, s.Statuses[len(s.Statuses)-1])
	return s
}
