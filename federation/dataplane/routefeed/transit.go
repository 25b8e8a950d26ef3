package routefeed

import (
	"time"

	"github.com/causeway-mesh/causeway/federation"
	pb "github.com/causeway-mesh/causeway/federation/dataplane/routefeed/feedpb"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func relayedToPB(paths []table.RelayedPath) (out []*pb.RelayedPath) {
	for _, p := range paths {
		out = append(out, &pb.RelayedPath{Cluster: string(p.Cluster), Via: string(p.Via), RttUs: micros(p.RTT)})
	}
	return out
}

func relayedFromPB(paths []*pb.RelayedPath) (out []table.RelayedPath) {
	for _, p := range paths {
		rtt := time.Duration(min(p.GetRttUs(), maxSlowest)) * time.Microsecond //nolint:gosec // bounded
		out = append(out, table.RelayedPath{Cluster: federation.ClusterName(p.GetCluster()), Via: federation.ClusterName(p.GetVia()), RTT: rtt})
	}
	return out
}
