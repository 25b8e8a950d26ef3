package routefeed

import (
	"time"

	"github.com/causeway-mesh/causeway/federation"
	pb "github.com/causeway-mesh/causeway/federation/dataplane/routefeed/feedpb"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func sharesToPB(in table.Unsettled, ramps map[federation.ServicePort]time.Duration) (out []*pb.Shares) {
	for port, clusters := range in {
		one := &pb.Shares{Port: portToPB(port), RampUs: micros(ramps[port]), Clusters: make(map[string]uint32, len(clusters))}
		for name, share := range clusters {
			one.Clusters[string(name)] = uint32(share)
		}
		out = append(out, one)
	}
	return out
}

func sharesFromPB(in []*pb.Shares) (table.Unsettled, error) {
	if len(in) == 0 {
		return nil, nil
	}
	out := make(table.Unsettled, len(in))
	for _, one := range in {
		port, err := portFromPB(one.GetPort())
		if err != nil {
			return nil, err
		}
		out[port] = make(map[federation.ClusterName]uint16, len(one.GetClusters()))
		for name, share := range one.GetClusters() {
			out[port][federation.ClusterName(name)] = perMille(share)
		}
	}
	return out, nil
}

// rampsFromPB skips the ports that sharesFromPB refuses.
func rampsFromPB(in []*pb.Shares) (out map[federation.ServicePort]time.Duration) {
	for _, one := range in {
		if port, err := portFromPB(one.GetPort()); err == nil && one.GetRampUs() > 0 {
			if out == nil {
				out = map[federation.ServicePort]time.Duration{}
			}
			out[port] = fromMicros(one.GetRampUs())
		}
	}
	return out
}
