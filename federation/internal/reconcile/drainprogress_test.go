package reconcile

import (
	"strings"
	"testing"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/routing"
)

func TestADrainIsEmptyOnlyByEveryMembersWord(t *testing.T) {
	d := HeldDrain{Drain: federation.Drain{ID: federation.PolicyID{Name: "d"}, Cluster: "us-east", Revision: 7}, Holds: true}
	for want, change := range map[string]func(*View, *federation.Presence){
		"":                            func(*View, *federation.Presence) {},
		"us-west has not answered":    func(v *View, _ *federation.Presence) { v.Members[0].Name = "us-west" },
		"us-east is too old":          func(v *View, _ *federation.Presence) { v.Members[0].ReadsMoves = false },
		"not all gateways of us-east": func(_ *View, p *federation.Presence) { p.Applied-- },
		"this cluster does not reach": func(v *View, _ *federation.Presence) { v.Store.Connected = false },
		"shop/checkout:80 has 3 open connections": func(_ *View, p *federation.Presence) {
			r := ready()
			r.in.Store.State.Drains = []federation.Drain{d.Drain}
			r.report(routing.GatewayReport{Instance: "gw-1", Uses: map[federation.ServicePort]routing.PortUse{port: {InFlight: 3}}})
			p.Moves.DrainsAt, p.Moves.Remainders = remainders(r.round(), nil, nil)
		},
	} {
		v := &View{Store: StoreStatus{Connected: true}, Members: []MemberView{{Member: federation.Member{Name: "us-east", ReadsMoves: true}}}}
		p := federation.Presence{Applied: 7, Moves: federation.MoveReport{DrainsAt: 7}}
		change(v, &p)
		v.Presence = map[federation.ClusterName]federation.Presence{"us-east": p}
		if got := v.DrainProgress(d); got.Empty != (want == "") || !strings.Contains(got.Progress(), want) {
			t.Errorf("want %q, got %+v", want, got)
		}
	}
}
