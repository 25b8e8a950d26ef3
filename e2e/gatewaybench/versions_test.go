//go:build bench

package gatewaybench

import (
	"flag"
	"fmt"
	"slices"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/federation/dataplane/httprule"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

var previousProgram = flag.String("previous", "", "the previous version's causeway-gateway, which `make bench-gateway RUN=Previous` builds")

// contender names a pair in the printed lines.
type contender string

const (
	current  contender = "causeway" // the gateways of -gateway
	previous contender = "previous" // the gateways of -previous
	noProxy  contender = "direct"
)

func (c contender) binary() string {
	if c == previous {
		return *previousProgram
	}
	return *program
}

// versions are our gateways, and the previous version's if -previous names them.
func versions() []contender {
	if *previousProgram == "" {
		return []contender{current}
	}
	return []contender{current, previous}
}

// freshTurns runs work for each contender in every round, in another order each time. Each turn is a
// subtest, so that its processes and sockets are gone before the next one begins.
func freshTurns(t *testing.T, contenders []contender, work func(*testing.T, contender)) {
	t.Helper()
	for r := range *rounds {
		for i := range contenders {
			c := contenders[(i+r)%len(contenders)]
			t.Run(fmt.Sprintf("%d-%s", r, c), func(t *testing.T) { work(t, c) })
		}
	}
}

// paired says whether every round has a value of ours and one of the other contender.
func (c costs) paired(other contender) bool {
	return len(c[string(current)]) == *rounds && len(c[string(other)]) == *rounds
}

// export is a service port that the east serves and the west imports.
type export struct {
	port     federation.ServicePort
	endpoint string
	egress   string // where clients connect
	early    bool
	// appProtocol is the Service port's; empty is plain TCP.
	appProtocol string
	// rules are the east's access rules; nil is none.
	rules *access.Rules
	// httpRules route the requests at the west; nil is none.
	httpRules []httprule.Rule
	priority  federation.Priority
	// standby has the west serve it too, as the last choice.
	standby bool
}

// export gives a TCP service an egress port.
func (w *world) export(name, endpoint string) export {
	w.t.Helper()
	egress, _ := w.addresses()
	return export{port: service(name), endpoint: endpoint, egress: egress}
}

var (
	eastOnly  = []table.Tier{{Region: "east", Targets: []table.Target{{Cluster: east, Weight: 1, Share: 1000}}}}
	eastSpare = []table.Tier{
		{Region: "west", Targets: []table.Target{{Cluster: west, Weight: 1, Share: 1000}}},
		{Region: "east", Targets: []table.Target{{Cluster: east, Weight: 1}}},
	}
)

// gateways starts a pair at shipped defaults whose routes have the given tiers, and returns when both
// gateways report each other up. No client has gone through it. The pair's address is the first export's.
func (w *world) gateways(c contender, tiers []table.Tier, exports ...export) *pair {
	w.t.Helper()
	back, ingress := w.addresses()
	peer := func(cluster federation.ClusterName, address string) map[federation.ClusterName]table.Peer {
		return map[federation.ClusterName]table.Peer{cluster: {Cluster: cluster, Region: federation.Region(cluster), TrustDomain: domain,
			Gateways: []federation.GatewayAddress{{Instance: "gw-" + string(cluster), Address: address}}}}
	}
	imports := func(tiers []table.Tier) table.Table {
		routes, standbys := map[federation.ServicePort]table.Route{}, map[federation.ServicePort]table.Served{}
		for _, e := range exports {
			tiers := tiers
			if e.standby {
				tiers = slices.Concat(tiers, []table.Tier{{Region: "west", Targets: []table.Target{{Cluster: west, Weight: 1}}}})
				standbys[e.port] = table.Served{Port: e.port, Endpoints: []string{e.endpoint}, HTTP: federation.IsHTTP(e.appProtocol)}
			}
			routes[e.port] = table.Route{Port: e.port, EgressPort: number(e.egress), Tiers: tiers, EarlyData: e.early, AppProtocol: e.appProtocol,
				NeedsCallers: e.rules.NeedsCallers(), HTTPRules: e.httpRules, Priority: e.priority}
		}
		return table.Table{Peers: peer(east, ingress), Routes: routes, Served: standbys}
	}
	served := map[federation.ServicePort]table.Served{}
	rules := map[federation.ServiceName]*access.Rules{}
	for _, e := range exports {
		served[e.port] = table.Served{Port: e.port, Endpoints: []string{e.endpoint}, HTTP: federation.IsHTTP(e.appProtocol)}
		if e.rules != nil {
			rules[e.port.Service] = e.rules
		}
	}
	receive, far := w.fedGateway(c.binary(), w.east, east, ingress, table.Table{Peers: peer(west, back), Served: served, Access: rules})
	egress, near := w.fedGateway(c.binary(), w.west, west, back, imports(tiers))
	far.await(w.t)
	near.await(w.t)
	return &pair{name: string(c), address: exports[0].egress, ingress: ingress, egress: egress, receive: receive, callers: near.callers,
		failOver: func() { near.publish(imports(eastOnly)); near.await(w.t) }}
}

// spare is a pair whose ingress is in a spare region that has had no traffic: the route, which allows early
// data, prefers the egress's own cluster. failOver takes that tier away, and returns as soon as the egress
// has acknowledged the table.
func (w *world) spare(c contender) *pair {
	w.t.Helper()
	e := w.export("early", w.endpoint)
	e.early = true
	return w.gateways(c, eastSpare, e)
}
