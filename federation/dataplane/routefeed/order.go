package routefeed

import (
	"fmt"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	pb "github.com/causeway-mesh/causeway/federation/dataplane/routefeed/feedpb"
)

// maxOrders bounds the drills that a gateway takes part in at a time, maxCuts the ways of
// one: 250 peers.
const (
	maxOrders = 8
	maxCuts   = 4096
)

// allPorts is the method of a check that stands for Order.AllPorts. A gateway of release 0.10 leaves out a check that it
// cannot send, and an operator of that release, which refuses a report with many readings, never orders this one.
const allPorts = "AllPorts"

func ordersToPB(orders []federation.Order) *pb.OperatorMessage {
	out := &pb.Orders{}
	for _, o := range orders {
		if o.Look {
			out.Looks = append(out.Looks, &pb.Order{Run: o.Run, Checks: orderedChecksToPB(o.Checks)})
			continue
		}
		one := &pb.Order{
			Drill: o.Drill, Run: o.Run, Inject: o.Inject, Measure: o.Measure, TtlUs: micros(o.TTL), LongestUs: micros(o.Longest),
			Fault: string(o.Fault.Kind), Part: uint32(o.Fault.Part), DelayUs: micros(o.Fault.Delay), JitterUs: micros(o.Fault.Jitter),
			SlowUs: micros(o.Slow), AtPods: o.AtPods, CheckStandbys: o.CheckStandbys, Checks: orderedChecksToPB(o.Checks),
		}
		if o.AllPorts {
			one.Checks = append(one.Checks, &pb.OrderedCheck{Method: allPorts})
		}
		for _, c := range o.Cuts {
			one.Cuts = append(one.Cuts, &pb.Cut{
				Cluster: string(c.Cluster), Gateway: c.Gateway, Own: c.Own, Deaf: c.Deaf, Namespace: c.Service.Namespace, Service: c.Service.Name,
			})
		}
		out.Orders = append(out.Orders, one)
	}
	return &pb.OperatorMessage{Body: &pb.OperatorMessage_Orders{Orders: out}}
}

// ordersFromPB refuses what would last longer than any drill may.
func ordersFromPB(in *pb.Orders) ([]federation.Order, error) {
	if len(in.GetOrders()) > maxOrders {
		return nil, fmt.Errorf("%d drills at once, at most %d are allowed", len(in.GetOrders()), maxOrders)
	}
	var out []federation.Order
	for _, o := range in.GetLooks()[:min(len(in.GetLooks()), federation.MaxLooks)] {
		out = append(out, federation.Order{Look: true, Run: o.GetRun(), Checks: orderedChecksFromPB(o.GetChecks(), federation.MaxOrderedChecks)})
	}
	for _, o := range in.GetOrders() {
		one := federation.Order{
			Drill: o.GetDrill(), Run: o.GetRun(), Inject: o.GetInject(), Measure: o.GetMeasure(), AtPods: o.GetAtPods(),
			AllPorts:      slices.ContainsFunc(o.GetChecks(), func(c *pb.OrderedCheck) bool { return c.GetMethod() == allPorts }),
			CheckStandbys: o.GetCheckStandbys(), Checks: orderedChecksFromPB(o.GetChecks(), federation.MaxDrillOrderChecks),
			TTL: span(o.GetTtlUs()), Longest: span(o.GetLongestUs()), Slow: span(o.GetSlowUs()),
			Fault: federation.Fault{
				Kind: federation.FaultKind(o.GetFault()), Part: uint16(min(o.GetPart(), 1000)), //nolint:gosec // bounded
				Delay: span(o.GetDelayUs()), Jitter: span(o.GetJitterUs()),
			},
		}
		if len(o.GetCuts()) > maxCuts || one.TTL > federation.FaultTTL || one.Longest > 2*federation.MaxDrill {
			return nil, fmt.Errorf("drill %s: %d links, a TTL of %s or a duration of %s exceeds the limits of a drill", one.Drill, len(o.GetCuts()), one.TTL, one.Longest)
		}
		for _, c := range o.GetCuts() {
			one.Cuts = append(one.Cuts, federation.Cut{
				Cluster: federation.ClusterName(c.GetCluster()), Gateway: c.GetGateway(), Own: c.GetOwn(), Deaf: c.GetDeaf(),
				Service: federation.ServiceName{Namespace: c.GetNamespace(), Name: c.GetService()},
			})
		}
		out = append(out, one)
	}
	return out, nil
}

// span reads a time of at most an hour.
func span(us uint64) time.Duration {
	return time.Duration(min(us, uint64(time.Hour/time.Microsecond))) * time.Microsecond //nolint:gosec // bounded
}

func readingsToPB(in []federation.DrillReading) []*pb.DrillReading {
	var out []*pb.DrillReading
	for _, r := range in {
		out = append(out, &pb.DrillReading{
			Drill: r.Drill, Run: r.Run, Port: portToPB(r.Service), From: string(r.From), To: string(r.To),
			DetectedUs: micros(r.Detected), DecidedUs: micros(r.Decided), ActiveUs: micros(r.Active), FirstSuccessUs: micros(r.FirstSuccess),
			SteadyUs: micros(r.Steady), Connections: r.Connections, Failed: r.Failed, Slow: r.Slow, LatencyUs: micros(r.Latency),
			FailbackUs: micros(r.Failback), FailbackFailed: r.FailbackFailed, Before: r.Before, During: r.During, Injected: r.Injected, Lifted: r.Lifted,
			StallUs: micros(r.Stall), Answers: drillAnswersToPB(r.Answers), Checks: standbyChecksToPB(r.Checks),
		})
	}
	return out
}

func readingsFromPB(in []*pb.DrillReading) ([]federation.DrillReading, error) {
	if len(in) > federation.MaxGatewayReadings {
		return nil, fmt.Errorf("%d readings of drills, at most %d are allowed", len(in), federation.MaxGatewayReadings)
	}
	var out []federation.DrillReading
	for _, r := range in {
		port, err := portFromPB(r.GetPort())
		if err != nil {
			return nil, err
		}
		out = append(out, federation.DrillReading{
			Drill: r.GetDrill(), Run: r.GetRun(), Service: port, From: federation.ClusterName(r.GetFrom()), To: federation.ClusterName(r.GetTo()),
			Detected: span(r.GetDetectedUs()), Decided: span(r.GetDecidedUs()), Active: span(r.GetActiveUs()), FirstSuccess: span(r.GetFirstSuccessUs()),
			Steady: span(r.GetSteadyUs()), Connections: r.GetConnections(), Failed: r.GetFailed(), Slow: r.GetSlow(), Latency: span(r.GetLatencyUs()),
			Failback: span(r.GetFailbackUs()), FailbackFailed: r.GetFailbackFailed(), Before: buckets(r.GetBefore()), During: buckets(r.GetDuring()),
			Injected: r.GetInjected(), Lifted: r.GetLifted(), Stall: span(r.GetStallUs()),
			Answers: drillAnswersFromPB(r.GetAnswers()), Checks: standbyChecksFromPB(r.GetChecks()),
		})
	}
	return out, nil
}

func buckets(in []uint32) []uint32 { return in[:min(len(in), federation.DrillBuckets)] }
