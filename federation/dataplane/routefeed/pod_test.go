package routefeed

import (
	"fmt"
	"maps"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
	pb "github.com/causeway-mesh/causeway/federation/dataplane/routefeed/feedpb"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

var database = federation.ServicePort{Service: federation.ServiceName{Namespace: "shop", Name: "db"}, Port: 5432}

// withPod is wireTable with affinity, and one pod of a headless service at each end.
func withPod(sequence uint64, name string) table.Table {
	t := wireTable()
	t.Version.Sequence = sequence
	route := t.Routes[checkout]
	route.Affinity = true
	t.Routes[checkout] = route
	t.Served[database] = table.Served{Port: database, Pods: map[string]string{name: "10.1.0.9:5432"}, Affinity: true}
	t.PodRoutes = map[table.PodPort]table.Route{{Port: database, Pod: federation.PodID{Cluster: "us-east", Name: name}}: {
		Port: database, Pod: name, EgressPort: 20003, Tiers: []table.Tier{{Region: "us-east-1", Targets: []table.Target{{Cluster: "us-east", Weight: 1}}}},
	}}
	return t
}

func TestPodRoutesAndAffinityTravelApartFromRoutes(t *testing.T) {
	first, second := withPod(8, "db-0"), withPod(9, "db-1")
	for name, f := range map[string]struct {
		held *table.Table
		now  *pb.OperatorMessage
		want table.Table
	}{
		"operator-full-with-pods":      {nil, full(first), first},
		"operator-delta-first-pod":     {new(wireTable()), delta(wireTable(), first), first},
		"operator-delta-replacing-pod": {&first, delta(first, second), second},
	} {
		var stored pb.OperatorMessage
		fixture(t, name, f.now, &stored)
		for _, msg := range []*pb.OperatorMessage{&stored, f.now} {
			got, err := (&Client{}).next(f.held, msg)
			if d := cmp.Diff(f.want, got); err != nil || d != "" {
				t.Errorf("%s: %v\n%s", name, err, d)
			}
			// These are all that a gateway without pod routes reads.
			for _, r := range append(msg.GetFull().GetRoutes(), msg.GetDelta().GetRoutes()...) {
				if r.GetPort().GetName() == database.Service.Name {
					t.Errorf("%s has a pod's route among the routes", name)
				}
			}
		}
	}
	if d := cmp.Diff(withPod(8, "db-0"), first); d != "" {
		t.Errorf("a delta has changed its base:\n%s", d)
	}
}

func TestKeptTableHasItsPodRoutes(t *testing.T) {
	want := withPod(8, "db-0")
	data, err := Encode(want)
	if err != nil {
		t.Fatal(err)
	}
	got, err := Decode(data)
	if d := cmp.Diff(want, got); err != nil || d != "" {
		t.Errorf("%v\n%s", err, d)
	}
}

func TestPodRouteThatCouldReachAnotherPodIsRefused(t *testing.T) {
	for name, spoil := range map[string]func(*pb.PodRoute){
		"no name":         func(r *pb.PodRoute) { r.Pod.Name = "" },
		"another cluster": func(r *pb.PodRoute) { r.Pod.Cluster = "us-west" },
		"no route":        func(r *pb.PodRoute) { r.Route = nil },
	} {
		tbl := tableToPB(withPod(8, "db-0"))
		spoil(tbl.GetPodRoutes()[0])
		if _, err := tableFromPB(tbl); err == nil {
			t.Errorf("%s: the table was taken", name)
		}
	}
}

func TestLocalIPsAreReported(t *testing.T) {
	want := wireReport()
	want.LocalIPs = []string{"2001:db8::1", "10.1.0.3"}
	got, err := reportFromPB(reportToPB(want))
	if d := cmp.Diff(want, got); err != nil || d != "" {
		t.Errorf("%v\n%s", err, d)
	}
}

// BenchmarkOneImportAmong1000 is the feed's work at both ends for one new route.
func BenchmarkOneImportAmong1000(b *testing.B) {
	base := wireTable()
	for i := range 1000 {
		port := federation.ServicePort{Service: federation.ServiceName{Namespace: "shop", Name: fmt.Sprint("service-", i)}, Port: 80}
		route := base.Routes[checkout]
		route.Port = port
		base.Routes[port], base.Served[port] = route, table.Served{Port: port, Endpoints: []string{"10.1.0.4:8080"}}
	}
	next := base
	next.Routes = maps.Clone(base.Routes)
	next.Routes[cart] = table.Route{Port: cart, EgressPort: 20002}
	b.ReportAllocs()
	for b.Loop() {
		if _, err := apply(base, diff(base, next)); err != nil {
			b.Fatal(err)
		}
	}
}
