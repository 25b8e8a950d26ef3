package routefeed

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/causeway-mesh/causeway/federation"
	pb "github.com/causeway-mesh/causeway/federation/dataplane/routefeed/feedpb"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func pairsToPB(pairs table.Pairs) (out []*pb.PairCalls) {
	order := func(a, b table.PairTarget) int {
		return cmp.Or(a.Compare(b.CallPair), cmp.Compare(a.Cluster, b.Cluster))
	}
	for _, at := range slices.SortedFunc(maps.Keys(pairs), order) {
		s := pairs[at]
		one := &pb.PairCalls{Port: portToPB(at.Port), Cluster: string(at.Cluster), Count: s.Count, Failed: s.Failed, Left: s.Left, TimeUs: uint64(max(0, s.Time.Microseconds())), Open: s.Open} //nolint:gosec // not negative
		if at.Known() {
			one.Caller = at.Caller.String()
		}
		out = append(out, one)
	}
	return out
}

// fitPairs drops the least busy pairs until a message is within maxReport. All else in it matters more.
func fitPairs(msg *pb.GatewayMessage) {
	for report := msg.GetReport(); len(report.GetPairs()) > 0 && proto.Size(msg) > maxReport; {
		slices.SortStableFunc(report.Pairs, func(a, b *pb.PairCalls) int { return cmp.Compare(b.GetCount(), a.GetCount()) })
		report.Pairs = report.Pairs[:len(report.Pairs)/2]
	}
}

// pairsFromPB leaves out what it cannot read: pairs only explain, and must not cost the rest of a report.
func pairsFromPB(in []*pb.PairCalls) table.Pairs {
	if len(in) == 0 {
		return nil
	}
	const maxMicros = 1 << 44 // the sum of many stays far from an overflow
	out := table.Pairs{}
	for _, p := range in[:min(len(in), 2*table.MaxReportedPairs)] {
		at := table.PairTarget{Cluster: federation.ClusterName(p.GetCluster())}
		var err error
		if at.Port, err = portFromPB(p.GetPort()); err == nil && p.GetCaller() != "" {
			at.Caller, err = federation.ParseServiceName(p.GetCaller())
		}
		if err != nil {
			continue
		}
		s := table.PairStats{Count: p.GetCount(), Failed: min(p.GetFailed(), p.GetCount()), Open: p.GetOpen()}
		s.Left, s.Time = min(p.GetLeft(), s.Count-s.Failed), time.Duration(min(p.GetTimeUs(), maxMicros))*time.Microsecond //nolint:gosec // bounded
		out[at] = s
	}
	return out
}
