package routefeed

import (
	"context"
	"errors"
	"log/slog"
	"net"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"go.uber.org/goleak"
	"pgregory.net/rapid"

	"github.com/causeway-mesh/causeway/federation"
	pb "github.com/causeway-mesh/causeway/federation/dataplane/routefeed/feedpb"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/federation/trust/identity/identitytest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func anyPort(t *rapid.T) federation.ServicePort {
	return federation.ServicePort{
		Service: federation.ServiceName{Namespace: "ns", Name: rapid.SampledFrom([]string{"a", "b", "c"}).Draw(t, "name")},
		Port:    rapid.Uint16Range(1, 3).Draw(t, "port"),
	}
}

func anyTable(t *rapid.T, sequence uint64) table.Table {
	cluster := func() federation.ClusterName {
		return federation.ClusterName(rapid.SampledFrom([]string{"x", "y", "z"}).Draw(t, "cluster"))
	}
	tbl := table.Table{
		Version: table.Version{Epoch: 1, Feeder: "op", Sequence: sequence}, Self: "self", Federation: "prod",
		Peers: map[federation.ClusterName]table.Peer{}, Routes: map[federation.ServicePort]table.Route{},
		Served: map[federation.ServicePort]table.Served{}, Bundles: map[federation.TrustDomain][]byte{},
	}
	for range rapid.IntRange(0, 3).Draw(t, "peers") {
		c := cluster()
		tbl.Peers[c] = table.Peer{Cluster: c, Region: "r", TrustDomain: "d", Gateways: []federation.GatewayAddress{{Instance: "g", Address: rapid.SampledFrom([]string{"1:1", "2:2"}).Draw(t, "address")}}, Place: anyPlace(t)}
	}
	for range rapid.IntRange(0, 4).Draw(t, "routes") {
		p := anyPort(t)
		tbl.Routes[p] = table.Route{
			Unsettled: rapid.Bool().Draw(t, "unsettled"), Forbidden: rapid.SampledFrom([][]federation.ClusterName{nil, {"a"}, {"a", "b"}}).Draw(t, "forbidden"),
			Port: p, EgressPort: rapid.Uint16Range(20000, 20002).Draw(t, "egress"), EarlyData: rapid.Bool().Draw(t, "early"), Rule: "r",
			Tiers: []table.Tier{{Region: "r", Targets: []table.Target{{Cluster: cluster(), Weight: 1, LastResort: rapid.Bool().Draw(t, "last"), Share: rapid.Uint16Range(0, 1000).Draw(t, "share")}}}},
			Shed:  rapid.Uint16Range(0, 1000).Draw(t, "shed"), Residencies: anyResidencies(t),
			Priority: rapid.SampledFrom([]federation.Priority{"", federation.PriorityLow}).Draw(t, "priority"),
			Affinity: rapid.Bool().Draw(t, "affinity"),
			Promise:  rapid.SampledFrom([]time.Duration{0, time.Second}).Draw(t, "promise"),
		}
		tbl.Served[p] = table.Served{Port: p, Residencies: anyResidencies(t), Endpoints: rapid.SliceOfN(rapid.SampledFrom([]string{"10.0.0.1:1", "10.0.0.2:1"}), 0, 2).Draw(t, "endpoints"),
			Affinity: rapid.Bool().Draw(t, "sticky endpoints"), Pods: rapid.SampledFrom([]map[string]string{nil, {"p": "10.0.0.1:1"}, {"p": "10.0.0.2:1"}}).Draw(t, "pods"),
			ProxyProtocol: rapid.Bool().Draw(t, "proxy protocol"), Limit: rapid.Uint32Range(0, 1).Draw(t, "limit")}
		if route := tbl.Routes[p]; rapid.Bool().Draw(t, "pod route") {
			if tbl.PodRoutes == nil {
				tbl.PodRoutes = map[table.PodPort]table.Route{}
			}
			route.Pod = rapid.SampledFrom([]string{"p", "q"}).Draw(t, "pod")
			tbl.PodRoutes[table.PodPort{Port: p, Pod: federation.PodID{Cluster: route.Tiers[0].Targets[0].Cluster, Name: route.Pod}}] = route
		}
	}
	if rapid.Bool().Draw(t, "rest") {
		tbl.Operators = []table.Operator{{Name: "op", GossipAddress: "10.0.0.1:15011", Leader: true}}
		tbl.Bundles["d"] = []byte("pem")
	}
	for range rapid.IntRange(0, 2).Draw(t, "health paths") {
		if tbl.ServiceHealth == nil {
			tbl.ServiceHealth = map[federation.ServiceName]table.ServiceHealth{}
		}
		tbl.ServiceHealth[anyPort(t).Service] = rapid.SampledFrom([]table.ServiceHealth{{Healthy: true, Reason: "Serving"}, {Reason: "Drained"}}).Draw(t, "health")
	}
	tbl.Place = anyPlace(t)
	tbl.Region = rapid.SampledFrom([]federation.Region{"", "eu-west", "us-east"}).Draw(t, "own region")
	tbl.PolicyAge = time.Duration(rapid.IntRange(0, 2).Draw(t, "policy age")) * 10 * time.Second
	return tbl
}

func anyPlace(t *rapid.T) table.Place {
	return rapid.SampledFrom([]table.Place{
		{}, {Attested: true}, {Attested: true, Location: federation.Location{Region: "r", Jurisdiction: "EU"}},
	}).Draw(t, "place")
}

func anyResidencies(t *rapid.T) []table.BoundResidency {
	return rapid.SampledFrom([][]table.BoundResidency{nil, {{
		Policy: federation.PolicyID{Origin: "a", Namespace: "n", Name: "p"},
		Residency: federation.Residency{
			AllowedRegions: []federation.Region{"r"}, DeniedRegions: []federation.Region{"s"},
			AllowedJurisdictions: []federation.Jurisdiction{"EU"}, DeniedJurisdictions: []federation.Jurisdiction{"US"}, MaxPolicyAge: time.Hour,
		},
	}}}).Draw(t, "residencies")
}

func TestPropertyApplyOfDiffIsNext(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		base, next := anyTable(t, 1), anyTable(t, 2)
		got, err := apply(base, diff(base, next))
		if err != nil {
			t.Fatal(err)
		}
		if d := cmp.Diff(next, got, cmpopts.EquateEmpty()); d != "" {
			t.Fatal(d)
		}
		if _, err := apply(next, diff(base, next)); !errors.Is(err, errBase) {
			t.Fatalf("a delta on the wrong base: %v", err)
		}
		full, err := tableFromPB(tableToPB(next))
		if err != nil {
			t.Fatal(err)
		}
		if d := cmp.Diff(next, full, cmpopts.EquateEmpty()); d != "" {
			t.Fatal(d)
		}
	})
}

func TestPortOutOfRangeIsRefused(t *testing.T) {
	for _, n := range []uint32{0, 65536, 1 << 31} {
		_, err := tableFromPB(&pb.Table{Served: []*pb.Served{{Port: &pb.ServicePort{Namespace: "n", Name: "s", Port: n}}}})
		if err == nil {
			t.Errorf("port %d was taken", n)
		}
	}
}

// rig is a server with one client over real mTLS on loopback.
type rig struct {
	server  *Server
	client  *Client
	tables  chan table.Table
	reports chan table.GatewayReport
	gone    chan string
	// heartbeats counts them.
	heartbeats atomic.Int32
}

func newRig(t *testing.T, clientRole identity.Role) *rig {
	t.Helper()
	return newRigAlive(t, clientRole, time.Hour)
}

// newRigAlive has a server that repeats itself.
func newRigAlive(t *testing.T, clientRole identity.Role, every time.Duration) *rig {
	t.Helper()
	ca := identitytest.NewCA(t, "d")
	id := func(r identity.Role) identity.ID {
		return identity.ID{TrustDomain: "d", Federation: "prod", Cluster: "us-east", Role: r}
	}
	operator, gateway := id(identity.RoleOperator), id(identity.RoleGateway)
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	log := slog.New(slog.DiscardHandler)
	r := &rig{tables: make(chan table.Table, 100), reports: make(chan table.GatewayReport, 1000), gone: make(chan string, 10)}
	r.server = NewServer(ServerDeps{
		TLS: ca.Source(operator).ServerConfig(identity.Exactly(gateway)), Log: log,
		OnReport: func(g table.GatewayReport) { r.reports <- g }, OnGone: func(name string) { r.gone <- name },
		AliveEvery: every, OnHeartbeat: func(string) { r.heartbeats.Add(1) },
	})
	var mu sync.Mutex
	var applied table.Version
	r.client, err = NewClient(ClientConfig{Operators: []string{l.Addr().String()}}, ClientDeps{
		TLS: ca.Source(id(clientRole)).ClientConfig(identity.Exactly(operator), ""), Log: log,
		Report: func() table.GatewayReport {
			mu.Lock()
			defer mu.Unlock()
			return table.GatewayReport{Instance: "gw-1", Applied: applied, Level: federation.CurrentLevel}
		},
		Apply: func(tbl table.Table) {
			mu.Lock()
			applied = tbl.Version
			mu.Unlock()
			r.tables <- tbl
		},
	})
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	var wg sync.WaitGroup
	wg.Go(func() { _ = r.server.Serve(ctx, l) })
	wg.Go(func() { _ = r.client.Run(ctx) })
	t.Cleanup(func() { cancel(); wg.Wait() })
	return r
}

func (r *rig) ack(t *testing.T, want table.Version) {
	t.Helper()
	for report := range r.reports {
		if report.Applied == want {
			return
		}
	}
}

func TestFullThenDeltasAreAcked(t *testing.T) {
	r := newRig(t, identity.RoleGateway)
	tbl := table.Table{Version: table.Version{Epoch: 1, Feeder: "op", Sequence: 1}, Self: "us-east"}
	r.server.Publish(tbl)
	if got := <-r.tables; got.Version != tbl.Version {
		t.Fatalf("got %v", got.Version)
	}
	tbl.Version.Sequence = 2
	tbl.Routes = map[federation.ServicePort]table.Route{}
	p := federation.ServicePort{Service: federation.ServiceName{Namespace: "n", Name: "s"}, Port: 80}
	tbl.Routes[p] = table.Route{Port: p, EgressPort: 20000}
	r.server.Publish(tbl)
	if got := <-r.tables; got.Version != tbl.Version || len(got.Routes) != 1 {
		t.Fatalf("got %v with %d routes", got.Version, len(got.Routes))
	}
	r.client.Poke()
	r.ack(t, tbl.Version)
}

// A gateway must be able to tell a leader with nothing new to say from a dead one.
func TestQuietFeederSaysThatItLives(t *testing.T) {
	r := newRigAlive(t, identity.RoleGateway, 20*time.Millisecond)
	tbl := table.Table{Version: table.Version{Epoch: 1, Feeder: "op", Sequence: 1}, Self: "us-east"}
	r.server.Publish(tbl)
	for range 3 { // the table, and twice more that it stands
		if got := <-r.tables; got.Version != tbl.Version || got.Self != "us-east" {
			t.Fatalf("got %+v", got)
		}
	}
}

// On an upgrade on one host a successor reports before its predecessor has gone.
func TestGatewayIsGoneOnlyWithItsNewestStream(t *testing.T) {
	var gone []string
	s := NewServer(ServerDeps{OnGone: func(name string) { gone = append(gone, name) }})
	old, next := &feed{instance: "gw-1"}, &feed{instance: "gw-1"}
	s.begin(old)
	s.begin(next)
	s.gone(old)
	if len(gone) != 0 {
		t.Fatalf("%v is gone while its successor's stream stands", gone)
	}
	s.gone(next)
	if len(gone) != 1 {
		t.Errorf("told gone: %v", gone)
	}
}

func TestStandbyFeedsNothingAndSilenceKeepsTheTable(t *testing.T) {
	r := newRig(t, identity.RoleGateway)
	<-r.reports // connected, and the server has no table
	r.server.Publish(table.Table{Version: table.Version{Epoch: 1, Feeder: "op", Sequence: 1}})
	<-r.tables
	r.server.Silence()
	r.client.Poke()
	<-r.reports
	r.server.Publish(table.Table{Version: table.Version{Epoch: 3, Feeder: "op", Sequence: 1}})
	if got := <-r.tables; got.Version.Epoch != 3 {
		t.Fatalf("the first table after the silence is %v", got.Version)
	}
}

func TestOperatorIsNotFedAsAGateway(t *testing.T) {
	r := newRig(t, identity.RoleOperator)
	r.server.Publish(table.Table{Version: table.Version{Epoch: 1}})
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	if err := r.client.stream(ctx, r.client.cfg.Operators[0]); err == nil || ctx.Err() != nil {
		t.Errorf("the feed was not refused: %v", err)
	}
	select {
	case <-r.tables:
		t.Fatal("a peer with the wrong role was fed")
	case <-r.reports:
		t.Fatal("a peer with the wrong role was heard")
	default:
	}
}

func TestClientConfigNamesEveryFault(t *testing.T) {
	if err := (ClientConfig{}).Validate(); err == nil {
		t.Error("no operator was taken")
	}
	if err := (ClientConfig{Operators: []string{"nonsense", "also"}}).Validate(); err == nil || len(err.(interface{ Unwrap() []error }).Unwrap()) != 2 {
		t.Errorf("got %v, want two faults", err)
	}
}

func TestHeartbeatsComeBetweenReports(t *testing.T) {
	r := newRig(t, identity.RoleGateway)
	for reports := int32(1); r.heartbeats.Load() <= reports; reports++ { // each report counts as one too
		if <-r.reports; reports > 20 {
			t.Fatalf("%d heartbeats with %d reports", r.heartbeats.Load(), reports)
		}
	}
}
