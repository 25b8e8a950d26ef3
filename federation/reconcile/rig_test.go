package reconcile

import (
	"maps"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

var (
	checkout = federation.ServiceName{Namespace: "shop", Name: "checkout"}
	port     = federation.ServicePort{Service: checkout, Port: 80}
)

// rig drives a State by hand. Time passes only when a test adds to now.
type rig struct {
	*State
	in  Inputs
	now time.Duration
	// peers is what gossip answers, and announced what it was last told.
	peers     Peers
	announced Announcement
}

// stored is a federation of two clusters that both export checkout.
func stored() policystore.State {
	s := policystore.State{Members: map[federation.ClusterName]federation.Member{}, Exports: map[federation.ServiceName][]federation.Export{}}
	for order, c := range []federation.ClusterName{"us-east", "us-west"} {
		s.Members[c] = federation.Member{Name: c, Region: federation.Region(c), Gateways: []federation.GatewayAddress{{Instance: "gw-1", Address: "10.0.0.9:15443"}}}
		s.Exports[checkout] = append(s.Exports[checkout], federation.Export{
			Cluster: c, Service: checkout, Order: uint64(order + 1), Ports: []federation.ExportedPort{{Port: 80, Protocol: federation.TCP}},
		})
	}
	return s
}

// ready is the leader of us-east, which knows all that it has to.
func ready() *rig {
	r := &rig{
		State: NewState(Config{Replica: "op-1", GatewayGrace: 15 * time.Second, LoadTimeout: 10 * time.Second}),
		in: Inputs{
			Spec: &Spec{Federation: "prod", Cluster: "us-east", Region: "us-east"}, Epoch: 7, Gateways: Gateways{},
			Local: Local{Egress: map[federation.ServicePort]routing.EgressPort{port: {Port: 20000}}},
		},
	}
	r.store(stored())
	r.serve(PortEndpoints{Ready: []string{"10.0.1.1:8080"}, Total: 2})
	return r
}

func (r *rig) store(s policystore.State) { r.in.Store.State = &s }

func (r *rig) serve(e PortEndpoints) {
	r.in.Local.TCP = map[federation.ServiceName]map[uint16]PortEndpoints{checkout: {80: e}}
}

func (r *rig) report(report table.GatewayReport) {
	r.in.Gateways = maps.Clone(r.in.Gateways)
	r.in.Gateways[report.Instance] = Gateway{Report: report, Connected: true, Heard: r.now}
}

// follows is the report of a gateway that has applied the last table.
func (r *rig) follows(instance string, calls map[federation.ServicePort]table.PortCalls) {
	r.report(table.GatewayReport{Instance: instance, Calls: calls, Applied: r.routes.table.Version})
}

func (r *rig) step() Output {
	return r.Step(r.in, r.now, func(a Announcement) Peers { r.announced = a; return r.peers })
}

func (r *rig) round() *round {
	out := newRound(r.cfg, r.in, r.now)
	out.Peers = r.peers
	return out
}
