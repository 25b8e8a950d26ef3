package routefeed

import (
	"maps"
	"math"
	"net/netip"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	pb "github.com/causeway-mesh/causeway/federation/dataplane/routefeed/feedpb"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func outcomesToPB(o *table.Outcomes) *pb.Outcomes {
	if *o == (table.Outcomes{}) {
		return nil
	}
	out := &pb.Outcomes{
		Calls: errorsToPB(&o.Calls), Tries: errorsToPB(&o.Tries), Own_5Xx: o.Own5xx, PodPort: uint32(o.PodPort), TimeoutUs: micros(o.Timeout),
		OutlierSymptom: uint32(o.Outliers.Symptom), Outliers: uint32(o.Outliers.Count), AvoidedOutliers: uint32(o.Outliers.Avoided),
	}
	for i, n := range o.Statuses {
		if n > 0 {
			out.Statuses = append(out.Statuses, uint32(table.StatusAt(i)), n)
		}
	}
	return out
}

func errorsToPB(e *table.Errors) (pairs []uint32) {
	for kind, n := range e {
		if n > 0 {
			pairs = append(pairs, uint32(kind), n) //nolint:gosec // a small index
		}
	}
	return pairs
}

func errorsFromPB(pairs []uint32) (e table.Errors) {
	for ; len(pairs) >= 2; pairs = pairs[2:] {
		if kind := uint64(pairs[0]); kind < uint64(len(e)) {
			e[kind] = pairs[1]
		}
	}
	return e
}

func outcomesFromPB(in *pb.Outcomes) table.Outcomes {
	o := table.Outcomes{
		Calls: errorsFromPB(in.GetCalls()), Tries: errorsFromPB(in.GetTries()), Own5xx: in.GetOwn_5Xx(), Timeout: span(in.GetTimeoutUs()),
		Outliers: table.Outliers{Symptom: table.PodSymptom(byteOf(in.GetOutlierSymptom())), Count: byteOf(in.GetOutliers()), Avoided: byteOf(in.GetAvoidedOutliers())}.Checked(),
	}
	if port := in.GetPodPort(); port <= math.MaxUint16 {
		o.PodPort = uint16(port)
	}
	for pairs := in.GetStatuses(); len(pairs) >= 2; pairs = pairs[2:] {
		if status := pairs[0]; status <= math.MaxUint16 {
			o.Statuses.Add(table.Status(status), pairs[1])
		}
	}
	return o
}

func byteOf(n uint32) uint8 { return uint8(min(n, math.MaxUint8)) } //nolint:gosec // bounded

func outliersToPB(all []table.Outlier) (out []*pb.Outlier) {
	for _, o := range all {
		out = append(out, &pb.Outlier{Port: portToPB(o.Port), Address: o.Address, Symptom: uint32(o.Symptom), Avoided: o.Avoided})
	}
	return out
}

// outliersFromPB leaves out what it cannot read, as pairsFromPB does.
func outliersFromPB(in []*pb.Outlier) (out []table.Outlier) {
	for _, o := range in[:min(len(in), table.MaxReportedOutliers)] {
		port, err := portFromPB(o.GetPort())
		_, badAddress := netip.ParseAddrPort(o.GetAddress())
		if symptom := table.PodSymptom(byteOf(o.GetSymptom())); err == nil && badAddress == nil && symptom.Known() {
			out = append(out, table.Outlier{Port: port, Address: o.GetAddress(), Symptom: symptom, Avoided: o.GetAvoided()})
		}
	}
	return out
}

func poolsToPB(pools map[federation.ServicePort]table.Pool) (out []*pb.OpenConnections) {
	for _, port := range slices.SortedFunc(maps.Keys(pools), federation.ServicePort.Compare) {
		p := pools[port]
		out = append(out, &pb.OpenConnections{Port: portToPB(port), Open: p.Open, Busy: p.Busy, Waiting: p.Waiting, LongestWaitUs: micros(p.LongestWait)})
	}
	return out
}

func poolsFromPB(in []*pb.OpenConnections) map[federation.ServicePort]table.Pool {
	if len(in) == 0 {
		return nil
	}
	out := map[federation.ServicePort]table.Pool{}
	for _, p := range in[:min(len(in), table.MaxReportedPools)] {
		if port, err := portFromPB(p.GetPort()); err == nil {
			out[port] = table.Pool{Open: p.GetOpen(), Busy: min(p.GetBusy(), p.GetOpen()), Waiting: min(p.GetWaiting(), p.GetOpen()), LongestWait: span(p.GetLongestWaitUs())}
		}
	}
	return out
}
