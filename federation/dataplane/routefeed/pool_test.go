package routefeed

import (
	"math"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"google.golang.org/protobuf/proto"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	pb "github.com/causeway-mesh/causeway/federation/dataplane/routefeed/feedpb"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
	"github.com/causeway-mesh/causeway/internal/polltest"
)

func someCounts(calls uint32) degraded.Counts {
	return degraded.Counts{{Port: checkout, Cluster: "us-east"}: {{Write: true, Outcome: degraded.NotFound, Took: 90 * time.Millisecond, Calls: calls}}}
}

func TestCountsReachTheOtherGateway(t *testing.T) {
	t.Parallel()
	ca, operator, gateway := identitytest.NewCA(t, "d"), ownID(identity.RoleOperator), ownID(identity.RoleGateway)
	s := NewServer(ServerDeps{TLS: ca.Source(operator).ServerConfig(identity.Exactly(gateway)), OnReport: func(table.GatewayReport) {}, OnGone: func(string) {}, Log: discard})
	s.Publish(wireTable())
	cfg := ClientConfig{Operators: []string{serve(t, s)}}
	var clients sync.WaitGroup
	t.Cleanup(clients.Wait)
	var heard [2]atomic.Bool
	counts := [2]degraded.Counts{someCounts(3), someCounts(100)}
	for i := range counts {
		c, err := NewClient(cfg, ClientDeps{TLS: ca.Source(gateway).ClientConfig(identity.Exactly(operator), ""), Log: discard, Apply: func(table.Table) {},
			Report: func() table.GatewayReport {
				return table.GatewayReport{Instance: strconv.Itoa(i), Level: federation.CurrentLevel}
			},
			Counts: func() degraded.Counts { return counts[i] },
			Pool:   func(got degraded.Counts) { heard[i].CompareAndSwap(false, cmp.Equal(got, counts[1-i])) }})
		if err != nil {
			t.Fatal(err)
		}
		clients.Go(func() { _ = c.Run(t.Context()) })
	}
	if !polltest.Within(30*time.Second, func() bool { return heard[0].Load() && heard[1].Load() }) {
		t.Error("a gateway has not got the other's counts")
	}
}

func TestOnlyTheLeaderRelaysCountsAndOnlyOnce(t *testing.T) {
	s, a, b, c, older := NewServer(ServerDeps{}), new(feed), new(feed), new(feed), new(feed)
	s.feeds = map[string]*feed{"a": a, "b": b, "c": c, "older": older}
	send := func(from *feed, sequence uint64, calls uint32) {
		in := countsToPB(someCounts(calls))
		in.Sequence = sequence
		s.pool(from, in)
	}
	send(a, 1, 1000)
	send(b, 1, 1000)
	s.Publish(wireTable())
	send(a, 2, 100)
	send(b, 2, 10)
	send(b, 2, 10)
	send(c, 1, 1)
	if d := cmp.Diff(someCounts(11), a.pool.take()); d != "" || a.pool.take() != nil || older.pool.take() != nil {
		t.Errorf("counts are wrong, repeated, or kept for a gateway that does not pool:\n%s", d)
	}
}

func TestWireCountsVetoesAndStatusesKeepTheirMeaning(t *testing.T) {
	var stats table.RequestStats
	stats.Observe(time.Millisecond, false)
	stats.ObserveStatus(404)
	want := degradedReport()
	want.Requests = table.Requests{cart: {"us-west": stats}}
	want.Degraded[1].Only = federation.Writes
	want.Degraded[1].Veto = federation.Veto{Cluster: "us-west", Symptom: federation.SymptomDifferent, Share: 400, TakenBack: true}
	sent, stored := &pb.GatewayMessage{Report: reportToPB(want), Counts: countsToPB(someCounts(7))}, new(pb.GatewayMessage)
	fixture(t, "gateway-report-with-counts", sent, stored)
	for _, msg := range []*pb.GatewayMessage{sent, stored} {
		got, err := reportFromPB(msg.GetReport())
		if d := cmp.Diff(want, got) + cmp.Diff(someCounts(7), countsFromPB(msg.GetCounts())); err != nil || d != "" {
			t.Errorf("%v\n%s", err, d)
		}
	}
}

func TestDeniedRequestsCrossTheWire(t *testing.T) {
	want := table.RequestStats{Denied: 1}
	want.Observe(time.Millisecond, false)
	if d := cmp.Diff(want, statsFromPB(statsToPB("us-west", want))); d != "" {
		t.Error(d)
	}
}

func FuzzCounts(f *testing.F) {
	wild := countsToPB(someCounts(math.MaxUint32))
	wild.Targets[0].Counts[0].TookUs = math.MaxUint64
	for _, n := range []int{1, maxTargetCounts + 1} {
		wild.Targets[0].Counts = slices.Repeat(wild.Targets[0].Counts, n)
		data, _ := proto.Marshal(wild)
		f.Add(data)
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		var in pb.Counts
		if proto.Unmarshal(data, &in) != nil {
			return
		}
		for _, counts := range countsFromPB(&in) {
			if len(counts) > maxTargetCounts || slices.ContainsFunc(counts, func(n degraded.Count) bool { return n.Calls > maxCalls || n.Took < 0 }) {
				t.Fatalf("beyond the bounds: %v", counts)
			}
			degraded.NewGroup(degraded.DefaultConfig()).Add("a").Pool(time.Second, counts)
		}
	})
}
