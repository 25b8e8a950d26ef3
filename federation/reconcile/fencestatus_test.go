package reconcile

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

func TestStatusSaysWhyAnActiveClusterDoesNotServe(t *testing.T) {
	db := federation.ServiceName{Namespace: "shop", Name: "db"}
	naming := func(origin, active federation.ClusterName, promotion uint32) *HeldPolicy {
		p := &HeldPolicy{Holds: true, Policy: federation.Policy{ID: federation.PolicyID{Origin: origin, Namespace: "shop", Name: "db"}, ActiveInstance: "first"}}
		p.Version.Targets, p.Version.Active = []federation.ServiceName{db}, federation.Active{Cluster: active, Lease: 10 * time.Second, Promotion: promotion}
		return p
	}
	for want, change := range map[string]func(*View){
		"Promotion:2 Paused:false Closing: Fault: NeedsPromotion:false Lapsing: StaleCopies:[]}": func(v *View) { v.Store.Age = 9 * time.Second },
		"Fault:a has been without the policy store for longer than its lease of 10s":             func(v *View) { v.Store = StoreStatus{Age: 11 * time.Second} },
		"so a has stopped unless it still reaches the store":                                     func(v *View) { v.Self, v.Store = "b", StoreStatus{Age: 11 * time.Second} },
		"Fault:a is down": func(v *View) { v.Members[0].Present, v.Members[0].Verdict.Kind = false, federation.ClusterDown },
		"Fault: NeedsPromotion:false Lapsing:a does not reach the policy store": func(v *View) { v.Self, v.Members[0].Present = "b", false },
		"a was replaced, and may lack the data NeedsPromotion:true":             func(v *View) { v.Members[0].InstanceID = "second" },
		"later promotion than any policy has NeedsPromotion:true":               func(v *View) { v.Exports[db][1].Fence.Promotion = 3 },
		"Fault:a has no gateway":                                         func(v *View) { v.Exports[db][0].Fence.Lacks = federation.LacksGateway },
		"Paused:true Closing: Fault: ":                                   func(v *View) { v.Policies[0].Version.Active.Paused, v.Store.Age = true, time.Hour },
		"StaleCopies:[b:shop/db]":                                        func(v *View) { v.Policies = append(v.Policies, naming("b", "b", 1)) },
		"Fault:a opens when a pod passes its primary check":              func(v *View) { v.Exports[db][0].Fence.Lacks = federation.LacksPrimary },
		"Fault:no pod of shop/db in a passes the primary check any more": func(v *View) { v.Exports[db][0].Fence.Answer = "status 503" },
		"Kept:true": func(v *View) { v.Policies[0].ID = federation.KeptFenceOf("a", db) },
	} {
		v := View{Self: "a", Store: StoreStatus{Connected: true}, Policies: []*HeldPolicy{naming("a", "a", 2)}, Exports: map[federation.ServiceName][]federation.Export{db: {
			{Cluster: "a", Fence: federation.Fence{State: federation.FenceHeld, Term: 1, LastHeld: 1, Promotion: 2}},
			{Cluster: "b", Fence: federation.Fence{State: federation.FenceClosed, Promotion: 2}},
		}}}
		for _, name := range []federation.ClusterName{"a", "b"} {
			v.Members = append(v.Members, MemberView{Member: federation.Member{Name: name, InstanceID: "first"}, Present: true})
		}
		change(&v)
		s := v.Status()
		if got := fmt.Sprintf("%+v", s.Fences[0]); !strings.Contains(got, want) {
			t.Errorf("got %s, want %q", got, want)
		}
	}
}

func TestAPromotionIsAnEmergencyIfPodsOrTheAPIServerFail(t *testing.T) {
	v := View{
		Members: []MemberView{{Member: federation.Member{Name: "blind", APIServerLost: true}}},
		Decisions: map[federation.ServicePort]routing.Decision{port: {Candidates: []routing.Candidate{
			{Cluster: "hung", Failing: federation.Measure{Known: true, PerMille: 1000}}, {Cluster: "well", Failing: federation.Measure{Known: true}},
		}}},
	}
	for cluster, want := range map[federation.ClusterName]bool{"blind": true, "hung": true, "well": false} {
		if v.Fencing().InEmergency(cluster, port) != want {
			t.Errorf("%s: want %t", cluster, want)
		}
	}
}
