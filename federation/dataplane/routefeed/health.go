package routefeed

import (
	"github.com/causeway-mesh/causeway/federation"
	pb "github.com/causeway-mesh/causeway/federation/dataplane/routefeed/feedpb"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// diffHealth lists the health paths that next adds or answers differently.
func diffHealth(base, next map[federation.ServiceName]table.ServiceHealth) (out []*pb.ServiceHealth) {
	for _, service := range changed(base, next, func(a, b table.ServiceHealth) bool { return a == b }) {
		out = append(out, &pb.ServiceHealth{Service: serviceToPB(service), Healthy: next[service].Healthy, Reason: next[service].Reason})
	}
	return out
}

// applyHealth returns base with the changes, and nil if no service is left.
func applyHealth(base map[federation.ServiceName]table.ServiceHealth, set []*pb.ServiceHealth, gone []*pb.ServiceName) map[federation.ServiceName]table.ServiceHealth {
	next := writable(base, len(set)+len(gone))
	if next == nil {
		next = map[federation.ServiceName]table.ServiceHealth{}
	}
	for _, service := range gone {
		delete(next, serviceFromPB(service))
	}
	for _, h := range set {
		next[serviceFromPB(h.GetService())] = table.ServiceHealth{Healthy: h.GetHealthy(), Reason: h.GetReason()}
	}
	if len(next) == 0 {
		return nil
	}
	return next
}
