package telemetry

import (
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/callstats"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

func oneOf[T any](random *rand.Rand, values ...T) T { return values[random.IntN(len(values))] }

// generatedCall is a call of any protocol, with any end.
func generatedCall(random *rand.Rand) callstats.Result {
	r := callstats.Result{
		Cluster:  oneOf[federation.ClusterName](random, "", "home", "east-1", "east-1"),
		Protocol: oneOf(random, callstats.HTTP, callstats.GRPC, callstats.TCP, callstats.UDP),
		End:      oneOf(random, callstats.Success, callstats.Success, callstats.Success, callstats.Failure, callstats.Canceled, callstats.Denied),
		Duration: time.Duration(random.Int64N(int64(time.Millisecond) << random.IntN(15))),
		FailedBy: oneOf(random, table.SourceUnknown, table.SourcePod, table.SourceLink, table.SourceGateway, table.SourceCaller),
		Failure:  oneOf(random, table.Failure{}, table.Failure{Kind: table.ErrorStatus}, table.Failure{Kind: table.ErrorReset, PodPort: 8080}, table.Failure{Status: table.StatusNoRule}),
		Client:   netip.MustParseAddr(oneOf(random, "10.0.0.1", "10.0.0.2")),
	}
	if r.Protocol == callstats.TCP || r.Protocol == callstats.UDP {
		return r
	}
	sometimes := func() bool { return random.IntN(6) == 0 }
	r.Status = oneOf(random, 0, 200, 200, 200, 302, 400, 401, 403, 404, 429, 500, 501, 503)
	r.Waited = oneOf(random, 0, r.Duration/2)
	r.AccessDenied, r.Late, r.Left, r.Write, r.Own = sometimes(), sometimes(), sometimes(), sometimes(), sometimes()
	if r.Protocol == callstats.GRPC && r.Status == 200 {
		r.GRPCStatus = oneOf(random, "", "0", "0", "3", "4", "5", "7", "8", "12", "14", "16", "99")
	}
	return r
}

// writeMetrics writes a line for each series.
func writeMetrics(t *testing.T, out *strings.Builder, registry *prometheus.Registry) {
	families, err := registry.Gather()
	if err != nil {
		t.Fatal(err)
	}
	for _, family := range families {
		fmt.Fprintln(out, family.GetName())
		for _, m := range family.GetMetric() {
			for _, label := range m.GetLabel() {
				fmt.Fprint(out, label.GetValue(), ",")
			}
			for _, bucket := range m.GetHistogram().GetBucket() {
				fmt.Fprint(out, bucket.GetCumulativeCount(), ",")
			}
			fmt.Fprintln(out, m.GetCounter().GetValue())
		}
	}
}

// The golden file is what this test's calls gave in the latest release. Operators of that release read the same reports, and
// dashboards the same series, so it is not to be recorded again.
func TestGeneratedCallsAreCountedAsInThePreviousRelease(t *testing.T) {
	var now time.Duration
	clock, registry, random := func() time.Duration { return now }, prometheus.NewRegistry(), rand.New(rand.NewPCG(1, 2))
	requests, calls, port := newRequests(registry, clock), NewCalls(clock), numbered(0)
	tbl := importing(port)
	tbl.Served = map[federation.ServicePort]table.Served{numbered(1): {Endpoints: []string{"10.0.0.1:80"}}}
	requests.SetCallers(tbl)
	service, portCalls := requests.Service(port), calls.Port(port)

	const promised = 300 * time.Millisecond
	var got strings.Builder
	for _, pause := range []time.Duration{0, 0, 4 * time.Second, time.Minute, 0} {
		for range 1000 {
			now += time.Duration(random.Int64N(int64(12 * time.Millisecond)))
			r := generatedCall(random)
			if r.Left {
				service.Left(tbl, callstats.Result{Cluster: r.Cluster, Protocol: r.Protocol, Waited: r.Duration, Client: r.Client})
			}
			portCalls.Waited(r.Duration / 4)
			portCalls.Responded(r.Waited, promised)
			portCalls.Count(r.End == callstats.Failure)
			service.Responded(tbl, r.Cluster, r.Protocol, r.Status)
			service.Observe(tbl, r)
		}
		now += pause
		answers, earlier := requests.Answers(port)
		fmt.Fprintf(&got, "at %s\ncalls %v\nrequests %v\npairs %v\nanswers %v\nearlier %v\n", now,
			calls.Calls(func(federation.ServicePort) time.Duration { return promised })[port], requests.Recent()[port], requests.Pairs(), answers, earlier)
	}
	writeMetrics(t, &got, registry)

	want, err := os.ReadFile("testdata/counters.txt")
	if err != nil {
		t.Fatal(err)
	}
	trailingZeros := regexp.MustCompile(`( 0)+\]`) // an array's length may differ between releases
	if d := cmp.Diff(string(want), trailingZeros.ReplaceAllString(got.String(), "]")); d != "" {
		t.Error(d)
	}
}
