package reconcile

import (
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

func TestADrainIsEmptyOnlyByEveryMembersWord(t *testing.T) {
	d := HeldDrain{Drain: federation.Drain{ID: federation.PolicyID{Name: "d"}, Cluster: "us-east", Revision: 7}, Holds: true}
	left := func(decision routing.Decision) []federation.DrainRemainder {
		r := ready()
		r.in.Store.State.Drains = []federation.Drain{d.Drain}
		r.report(table.GatewayReport{Instance: "gw-1", Uses: map[federation.ServicePort]table.PortUse{port: {InFlight: 3}}})
		_, out := remainders(r.round(), map[federation.ServicePort]routing.Decision{port: decision}, nil)
		return out
	}
	for want, change := range map[string]func(*View, *federation.Presence){
		"":                            func(*View, *federation.Presence) {},
		"us-west has not answered":    func(v *View, _ *federation.Presence) { v.Members[0].Name = "us-west" },
		"not all gateways of us-east": func(_ *View, p *federation.Presence) { p.Applied-- },
		"this cluster does not reach": func(v *View, _ *federation.Presence) { v.Store.Connected = false },
		"no drain moves the headless shop/db, whose clients choose the pod: stop the pods there, or drain with --except": func(v *View, _ *federation.Presence) {
			pods := []federation.PodSet{{Pods: []federation.Pod{{Hostname: "db-0"}}}}
			v.Exports = map[federation.ServiceName][]federation.Export{
				{Namespace: "shop", Name: "db"}:      {{Cluster: "us-east", Headless: true, Pods: pods}},
				{Namespace: "shop", Name: "no-pods"}: {{Cluster: "us-east", Headless: true}, {Cluster: "us-west", Headless: true, Pods: pods}},
			}
		},
		"shop/checkout:80 may use no other cluster": func(_ *View, p *federation.Presence) {
			forbidden := routing.Candidate{Cluster: "us-west"}
			forbidden.Trace[routing.CheckResidency] = routing.Out
			p.Moves.Remainders = left(routing.Decision{Candidates: []routing.Candidate{{Cluster: "us-east", Share: 1000}, forbidden}})
		},
		"shop/checkout:80 sends 100%": func(_ *View, p *federation.Presence) {
			p.Moves.Remainders = left(routing.Decision{Candidates: []routing.Candidate{{Cluster: "us-east", Share: 1000}, {Cluster: "us-west"}}})
		},
		"which `connectionDrain: Never` keeps": func(_ *View, p *federation.Presence) {
			p.Moves.Remainders = left(routing.Decision{ConnectionDrain: federation.NeverDrain})
		},
		"shop/checkout:80 has 3 open connections": func(_ *View, p *federation.Presence) {
			p.Moves.Remainders = left(routing.Decision{})
		},
	} {
		v := &View{Store: StoreStatus{Connected: true}, Members: []MemberView{{Member: federation.Member{Name: "us-east"}}}}
		p := federation.Presence{Applied: 7, Moves: federation.MoveReport{DrainsAt: 7}}
		change(v, &p)
		v.Presence = map[federation.ClusterName]federation.Presence{"us-east": p}
		if got := v.DrainProgress(d); got.Empty != (want == "") || !strings.Contains(got.Progress(), want) {
			t.Errorf("want %q, got %+v", want, got)
		}
	}
}
