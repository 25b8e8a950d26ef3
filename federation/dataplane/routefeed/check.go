package routefeed

import (
	"math"
	"strings"

	"github.com/causeway-mesh/causeway/federation"
	pb "github.com/causeway-mesh/causeway/federation/dataplane/routefeed/feedpb"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func checkToPB(c federation.HealthCheck) *pb.HealthCheck {
	if c == (federation.HealthCheck{}) {
		return nil
	}
	return &pb.HealthCheck{
		Protocol: string(c.Protocol), Path: c.Path, Service: c.Service, IntervalUs: micros(c.Interval),
		Send: string(c.Send), Expect: string(c.Expect), PodPort: uint32(c.PodPort), Primary: c.Primary,
	}
}

// checkFromPB drops a check that this release cannot run. The port is served without it.
func checkFromPB(in *pb.HealthCheck) federation.HealthCheck {
	c := federation.HealthCheck{
		Protocol: federation.CheckProtocol(in.GetProtocol()), Path: in.GetPath(), Service: in.GetService(), Interval: latencyFromPB(in.GetIntervalUs()),
		Send: federation.EscapedBytes(in.GetSend()), Expect: federation.EscapedBytes(in.GetExpect()), PodPort: uint16(min(in.GetPodPort(), math.MaxUint16)), Primary: in.GetPrimary(),
	}
	if in == nil || c.Validate() != nil {
		return federation.HealthCheck{}
	}
	return c
}

func checkResultsToPB(results map[federation.ServiceName]table.CheckResult) (out []*pb.CheckResult) {
	for service, r := range results {
		name := &pb.ServiceName{Namespace: service.Namespace, Name: service.Name}
		out = append(out, &pb.CheckResult{
			Service: name, Checked: r.Checked, Failing: r.Failing, DrainedPassing: r.DrainedPassing, Cause: boundedCause(r.Cause),
			PrimaryFound: r.Primary.Found, PrimaryAnswer: boundedCause(r.Primary.Answer),
		})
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
		out[service] = table.CheckResult{
			Checked: r.GetChecked(), Failing: min(r.GetFailing(), r.GetChecked()), DrainedPassing: r.GetDrainedPassing(), Cause: boundedCause(r.GetCause()),
			Primary: table.PrimaryResult{Found: r.GetPrimaryFound(), Answer: boundedCause(r.GetPrimaryAnswer())},
		}
	}
	return out
}

func boundedCause(cause string) string {
	return strings.ToValidUTF8(cause[:min(len(cause), table.MaxCheckCause)], "")
}
