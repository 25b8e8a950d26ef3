package routefeed

import (
	pb "github.com/causeway-mesh/causeway/federation/dataplane/routefeed/feedpb"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func splitToPB(s *table.Split) *pb.Split {
	if *s == (table.Split{}) {
		return nil
	}
	return &pb.Split{
		Gateways: timesToPB(&s.Gateways), Link: timesToPB(&s.Link), Pod: timesToPB(&s.Pod), OwnUs: micros(s.OwnTime), PeerUs: micros(s.PeerTime),
		Unanswered: s.Unanswered, Untold: s.Untold, Calls: s.Calls[:], Tries: s.Tries[:],
	}
}

func splitFromPB(in *pb.Split) table.Split {
	s := table.Split{
		Gateways: timesFromPB(in.GetGateways()), Link: timesFromPB(in.GetLink()), Pod: timesFromPB(in.GetPod()),
		OwnTime: span(in.GetOwnUs()), PeerTime: span(in.GetPeerUs()),
	}
	s.Unanswered = min(in.GetUnanswered(), s.Pod.Total())
	s.Untold = min(in.GetUntold(), s.Pod.Total()-s.Unanswered)
	copy(s.Calls[:], in.GetCalls())
	copy(s.Tries[:], in.GetTries())
	return s
}

func timesToPB(t *table.Times) *pb.Times {
	offset, counts := bucketsInUse(t[:])
	return &pb.Times{Offset: offset, Counts: counts}
}

func timesFromPB(in *pb.Times) (t table.Times) {
	copy(t[min(int(in.GetOffset()), len(t)):], in.GetCounts())
	return t
}
