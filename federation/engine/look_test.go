package engine

import (
	"fmt"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/rollout"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

func TestEveryPortOfEveryPreflightCheckIsRequested(t *testing.T) {
	const moves, ports = 3 * federation.MaxLooks, 3 * federation.MaxLookPorts
	for _, answers := range []bool{true, false} {
		l := lookRegistry{all: map[string]*ownLook{}}
		var all []*ownLook
		for move := range moves {
			look := &ownLook{Look: federation.Look{Clusters: []federation.ClusterName{"us-west"}}}
			for n := range uint16(ports) {
				look.Ports = append(look.Ports, federation.ServicePort{Service: federation.ServiceName{Name: fmt.Sprint(move)}, Port: n})
			}
			l.all[fmt.Sprint(move)], all = look, append(all, look)
		}
		v := &reconcile.View{}
		v.Members = []reconcile.MemberView{{Member: federation.Member{Name: "us-west"}}}
		v.Members[0].Present = true
		requested := map[federation.ServicePort]bool{}
		for now := time.Duration(0); len(l.all) > 0; now += time.Second {
			batches, report := l.underWay(v, now), federation.MoveReport{}
			for _, b := range batches {
				if len(batches) > federation.MaxLooks || len(b.Ports) > federation.MaxLookPorts {
					t.Fatalf("the store would cut %d batches, or one of %d ports", len(batches), len(b.Ports))
				}
				for _, port := range b.Ports {
					requested[port] = true
				}
				report.Looked = append(report.Looked, b.ID)
			}
			if answers {
				v.Presence = map[federation.ClusterName]federation.Presence{"us-west": {Moves: report}}
			}
			for move, look := range all {
				if last := (federation.ServicePort{Service: federation.ServiceName{Name: fmt.Sprint(move)}, Port: ports - 1}); look.done() && !requested[last] {
					t.Fatalf("move %d may begin before its last port is checked", move)
				}
			}
		}
		if len(requested) != moves*ports {
			t.Errorf("with answers %t, %d of %d ports were requested", answers, len(requested), moves*ports)
		}
	}
}

func TestAWaveWaitsUntilANewLeaderCanCheckIt(t *testing.T) {
	if got := ready(t).lookAtWave(westFirst(), nil); got != (rollout.Outlook{Pending: true}) {
		t.Errorf("%+v", got)
	}
}
