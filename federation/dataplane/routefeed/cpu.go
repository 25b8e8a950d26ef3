package routefeed

import (
	"github.com/causeway-mesh/causeway/federation"
	pb "github.com/causeway-mesh/causeway/federation/dataplane/routefeed/feedpb"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func cpuToPB(r table.CPUReport) *pb.CPUReport {
	if r.Millicores == 0 && r.Waiting == 0 && len(r.Shed) == 0 && len(r.Paced) == 0 {
		return nil
	}
	out := &pb.CPUReport{Millicores: r.Millicores, Waiting: r.Waiting}
	for _, s := range r.Shed {
		out.Shed = append(out.Shed, &pb.ShedCalls{Port: portToPB(s.Port), Peer: string(s.Peer), Calls: s.Calls})
	}
	for _, p := range r.Paced {
		out.Paced = append(out.Paced, &pb.PacedPort{Port: portToPB(p.Port), Share: p.Share})
	}
	return out
}

// cpuFromPB leaves out what it cannot read: no decision depends on it.
func cpuFromPB(r *pb.CPUReport) table.CPUReport {
	out := table.CPUReport{Millicores: r.GetMillicores(), Waiting: min(r.GetWaiting(), 1000)}
	for _, s := range r.GetShed() {
		if port, err := portFromPB(s.GetPort()); err == nil && len(out.Shed) < table.MaxReportedShed {
			out.Shed = append(out.Shed, table.ShedCalls{Port: port, Peer: federation.ClusterName(s.GetPeer()), Calls: s.GetCalls()})
		}
	}
	for _, p := range r.GetPaced() {
		if port, err := portFromPB(p.GetPort()); err == nil && len(out.Paced) < table.MaxReportedPaced {
			out.Paced = append(out.Paced, table.PacedPort{Port: port, Share: min(p.GetShare(), 1000)})
		}
	}
	return out
}
