package routefeed

import (
	"github.com/causeway-mesh/causeway/federation"
	pb "github.com/causeway-mesh/causeway/federation/dataplane/routefeed/feedpb"
)

// callersToPB keeps nil, which is unknown, apart from none.
func callersToPB(clusters []federation.ClusterName) *pb.Callers {
	if clusters == nil {
		return nil
	}
	out := &pb.Callers{}
	for _, c := range clusters {
		out.Clusters = append(out.Clusters, string(c))
	}
	return out
}

func callersFromPB(in *pb.Callers) []federation.ClusterName {
	if in == nil {
		return nil
	}
	out := make([]federation.ClusterName, 0, len(in.GetClusters()))
	for _, c := range in.GetClusters() {
		out = append(out, federation.ClusterName(c))
	}
	return out
}
