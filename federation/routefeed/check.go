package routefeed

import (
	"strings"

	"github.com/causeway-mesh/causeway/federation"
	pb "github.com/causeway-mesh/causeway/federation/routefeed/feedpb"
	"github.com/causeway-mesh/causeway/federation/table"
)

func checkToPB(c federation.HealthCheck) *pb.HealthCheck {
	if c == (federation.HealthCheck{}) {
		return nil
	}
	return &pb.HealthCheck{Protocol: string(c.Protocol), Path: c.Path, Service: c.Service, IntervalUs: micros(c.Interval)}
}

// checkFromPB drops a check that this release cannot run. The port is served without it.
func checkFromPB(in *pb.HealthCheck) federation.HealthCheck {
	c := federation.HealthCheck{
		Protocol: federation.CheckProtocol(in.GetProtocol()), Path: in.GetPath(), Service: in.GetService(), Interval: latencyFromPB(in.GetIntervalUs()),
	}
	if in == nil || c.Validate() != nil {
		return federation.HealthCheck{}
	}
	return c
}

func checkResultsToPB(results map[federation.ServiceName]table.CheckResult) (out []*pb.CheckResult) {
	for service, r := range results {
		name := &pb.ServiceName{Namespace: service.Namespace, Name: service.Name}
		out = append(out, &pb.CheckResult{Service: name, Checked: r.Checked, Failing: r.Failing, DrainedPassing: r.DrainedPassing, Cause: boundedCause(r.Cause)})
	}
	return out
}

func checkResultsFromPB(in []*pb.CheckResult) map[federation.ServiceName]table.CheckResult {
	if len(in) == 0 {
		return nil
	}
	out := make(map[federation.ServiceName]table.CheckResult, len(in))
	for _, r := range in {
		service := federation.ServiceName{Namespace: r.GetService().GetNamespace(), Name: r.GetService().GetName()}
		out[service] = table.CheckResult{Checked: r.GetChecked(), Failing: min(r.GetFailing(), r.GetChecked()), DrainedPassing: r.GetDrainedPassing(), Cause: boundedCause(r.GetCause())}
	}
	return out
}

func boundedCause(cause string) string {
	return strings.ToValidUTF8(cause[:min(len(cause), table.MaxCheckCause)], "")
}
