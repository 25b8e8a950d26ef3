package routing_test

import (
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// application is services that all run in us-east and us-west, as one cluster's router sees them.
type application struct {
	in     routing.Inputs
	router routing.Router
	news   routing.News
	now    time.Duration
}

func appService(name string) federation.ServiceName {
	return federation.ServiceName{Namespace: "shop", Name: name}
}

func appPort(name string) federation.ServicePort {
	return federation.ServicePort{Service: appService(name), Port: 80}
}

func nearTo(names ...string) (rules federation.Rules) {
	for _, name := range names {
		rules.Near = append(rules.Near, appService(name))
	}
	return rules
}

// newChain is front, middle and back, each kept near the next, as us-east sees them.
func newChain(change func(map[string]*federation.Rules)) *application {
	rules := map[string]*federation.Rules{"front": new(nearTo("middle")), "middle": new(nearTo("back")), "back": {}}
	if change != nil {
		change(rules)
	}
	a := &application{in: world(), now: time.Hour}
	a.in.Self, a.in.Verdicts["eu-west"] = "us-east", federation.Verdict{Kind: federation.Reachable, RTT: 80 * time.Millisecond}
	a.in.Exports, a.in.Egress = map[federation.ServiceName][]federation.Export{}, map[federation.ServicePort]routing.EgressPort{}
	for name := range rules {
		for _, c := range []federation.ClusterName{"us-east", "us-west"} {
			a.export(name, c)
		}
		a.rule(name, *rules[name])
	}
	a.pass(time.Minute)
	return a
}

func (a *application) export(name string, c federation.ClusterName) {
	x := export(c, 1)
	x.Service = appService(name)
	a.in.Exports, a.in.Egress = maps.Clone(a.in.Exports), maps.Clone(a.in.Egress)
	a.in.Exports[x.Service], a.in.Egress[appPort(name)] = append(slices.Clone(a.in.Exports[x.Service]), x), routing.EgressPort{Port: 20000}
	a.pods(name, c, 2, 0)
}

func (a *application) rule(name string, rules federation.Rules) {
	p := &federation.Policy{ID: federation.PolicyID{Namespace: "shop", Name: name}, Order: uint64(a.now) + uint64(len(a.in.Policies))}
	p.Targets, p.Rules, p.Generation = []federation.ServiceName{appService(name)}, rules, int64(a.now)
	a.in.Policies = slices.Clone(a.in.Policies)
	if i := slices.IndexFunc(a.in.Policies, func(o *federation.Policy) bool { return o.ID == p.ID }); i >= 0 {
		p.Order, a.in.Policies[i] = a.in.Policies[i].Order, p
	} else {
		a.in.Policies = append(a.in.Policies, p)
	}
}

// pods sets how many of two pods are ready, and how many thousandths fail the health check.
func (a *application) pods(name string, c federation.ClusterName, ready uint32, failing uint16) {
	if a.in.Health[c] == nil {
		a.in.Health[c] = map[federation.ServicePort]federation.HeldRecord{}
	}
	a.in.Health[c][appPort(name)] = federation.HeldRecord{HealthRecord: federation.HealthRecord{
		Cluster: c, Port: appPort(name), Ready: ready, Total: 2, Failing: federation.Measure{Known: true, PerMille: failing},
	}}
	a.news.Ports = append(a.news.Ports, appPort(name))
}

const tick = 100 * time.Millisecond

func (a *application) pass(d time.Duration, each ...func()) {
	for end := a.now + d; a.now < end; {
		a.now += tick
		a.router.Update(a.in, a.news, a.now)
		a.news = routing.News{}
		for _, check := range each {
			check()
		}
	}
}

// home is the share of us-east in the table.
func (a *application) home(name string) uint16 {
	for _, tier := range a.router.Table().Routes[appPort(name)].Tiers {
		if i := slices.IndexFunc(tier.Targets, func(t table.Target) bool { return t.Cluster == "us-east" }); i >= 0 {
			return tier.Targets[i].Share
		}
	}
	return 0
}

func (a *application) wantHome(t *testing.T, when string, front, middle, back uint16) {
	t.Helper()
	if got, want := [3]uint16{a.home("front"), a.home("middle"), a.home("back")}, [3]uint16{front, middle, back}; got != want {
		t.Fatalf("%s, us-east has %v of front, middle and back, want %v", when, got, want)
	}
}

func (a *application) wantSaid(t *testing.T, name, text string) {
	t.Helper()
	if d, _ := a.router.Explain(appPort(name)); !strings.Contains(d.Follows(), text) {
		t.Errorf("of %s it says %q, want %q", name, d.Follows(), text)
	}
}

// returnsLast fails if a follower has calls at home before its dependency has all of its own there.
func (a *application) returnsLast(t *testing.T) func() {
	return func() {
		t.Helper()
		if a.home("middle") > 0 && a.home("back") < 1000 || a.home("front") > 0 && a.home("middle") < 1000 {
			t.Fatalf("a follower is ahead: front %d, middle %d, back %d", a.home("front"), a.home("middle"), a.home("back"))
		}
	}
}

func TestFollowersLeaveAtOnceAndReturnAfterTheirDependency(t *testing.T) {
	hold := func(a *application, holds ...federation.Hold) {
		a.in.Holds = federation.Holds{appService("back"): holds}
	}
	for why, c := range map[string]struct {
		fault, cure func(*application)
		within      time.Duration
	}{
		"has no ready pod in us-east":       {func(a *application) { a.pods("back", "us-east", 0, 0) }, func(a *application) { a.pods("back", "us-east", 2, 0) }, tick},
		"fails its health check in us-east": {func(a *application) { a.pods("back", "us-east", 2, 1000) }, func(a *application) { a.pods("back", "us-east", 2, 0) }, 1700 * time.Millisecond},
		"waits for a manual failback":       {func(a *application) { hold(a, federation.Hold{Cluster: "us-east"}) }, func(a *application) { hold(a) }, tick},
	} {
		for _, mode := range []federation.Mode{federation.ModeAutomatic, federation.ModeManual} {
			t.Run(why+" "+string(mode), func(t *testing.T) {
				a := newChain(func(r map[string]*federation.Rules) { r["back"].HoldAfter, r["front"].Mode = time.Minute, mode })
				a.wantHome(t, "at first", 1000, 1000, 1000)
				c.fault(a)
				a.pass(c.within, func() { a.wantHome(t, "while they leave", a.home("back"), a.home("back"), a.home("back")) })
				a.wantHome(t, "after the fault", 0, 0, 0)
				a.wantSaid(t, "middle", "us-east comes after nearer clusters, because shop/back "+why)
				a.wantSaid(t, "front", "shop/middle follows its own dependencies out of us-east")
				a.pass(time.Minute)
				c.cure(a)
				a.pass(tick, a.returnsLast(t))
				if mode == federation.ModeAutomatic && !a.router.Table().Routes[appPort("front")].Unsettled {
					t.Error("a new leader would not know that front waits")
				}
				a.pass(36*time.Second, a.returnsLast(t))
				a.wantHome(t, "after a dwell time and three ramps", 1000, 1000, 1000)
			})
		}
	}
}

func TestFollowersWaitAsLongAsAFlappingDependency(t *testing.T) {
	a := newChain(nil)
	for _, up := range []time.Duration{2, 7, 30, 22, 100} {
		a.pods("back", "us-east", 0, 0)
		a.pass(time.Second)
		a.pods("back", "us-east", 2, 0)
		a.pass(up*time.Second, a.returnsLast(t))
	}
	a.wantHome(t, "in the end", 1000, 1000, 1000)
}

func TestFollowersKeepThePaceOfADrain(t *testing.T) {
	a := newChain(nil)
	a.in.Drains = []federation.Drain{{ID: federation.PolicyID{Name: "d"}, Cluster: "us-east", Service: appService("back"), Ramp: time.Minute, ReturnRamp: 2 * time.Minute}}
	a.pass(time.Minute, func() { a.wantHome(t, "during the drain", a.home("back"), a.home("back"), a.home("back")) })
	a.wantHome(t, "after its ramp", 0, 0, 0)
	a.in.Drains = nil
	a.pass(141*time.Second, a.returnsLast(t))
	a.wantHome(t, "after the return", 1000, 1000, 1000)
}

func TestFollowersLeaveAtOnceIfTheirDependencyFailsDuringADrain(t *testing.T) {
	a := newChain(nil)
	a.in.Drains = []federation.Drain{{ID: federation.PolicyID{Name: "d"}, Cluster: "us-east", Service: appService("back"), Ramp: time.Hour}}
	a.pass(time.Minute)
	a.pods("back", "us-east", 0, 0)
	a.pass(tick)
	a.wantHome(t, "after the loss", 0, 0, 0)
}

// With an order, the standby's own calls to back return too, so waiting there would keep the services apart for longer.
func TestFollowersMoveInStepWithADependencyThatLeavesTheStandby(t *testing.T) {
	a := newChain(func(r map[string]*federation.Rules) { r["back"].Regions = []federation.Region{"us-east", "us-west"} })
	a.pods("back", "us-east", 0, 0)
	a.pass(time.Minute)
	a.pods("back", "us-east", 2, 0)
	a.pass(16*time.Second, func() { a.wantHome(t, "during the return", a.home("back"), a.home("back"), a.home("back")) })
	a.wantHome(t, "after it", 1000, 1000, 1000)
}

func TestAPromotionTakesTheApplicationAlong(t *testing.T) {
	a := newChain(func(r map[string]*federation.Rules) { r["back"].Active.Cluster = "us-east" })
	for _, active := range []federation.Active{{Cluster: "us-west", Paused: true}, {Cluster: "us-west"}} {
		a.rule("back", federation.Rules{Active: active})
		a.pass(time.Minute, func() { a.wantHome(t, "from the pause on", 0, 0, 0) })
	}
	a.wantSaid(t, "middle", "us-west is the active cluster of shop/back")
	a.pods("back", "us-west", 0, 0)
	a.pass(time.Minute, func() { a.wantHome(t, "while the database restarts", 0, 0, 0) })
	a.rule("back", federation.Rules{Active: federation.Active{Cluster: "us-east"}})
	a.pass(tick)
	a.wantHome(t, "after the next promotion", 1000, 1000, 1000)
}

func TestANewListMovesCallsInSteps(t *testing.T) {
	a := newChain(func(r map[string]*federation.Rules) { r["back"].Active.Cluster, r["middle"].Near = "us-west", nil })
	a.rule("middle", nearTo("back"))
	a.pass(tick)
	a.wantHome(t, "at the first step", 900, 900, 0)
	a.pass(10 * time.Second)
	a.wantHome(t, "after the ramp", 0, 0, 0)
}

func TestOwnHealthComesBeforeNearness(t *testing.T) {
	a := newChain(func(r map[string]*federation.Rules) { r["back"].Active.Cluster = "us-west" })
	a.pods("middle", "us-west", 0, 0)
	a.pass(tick)
	a.wantHome(t, "without middle in us-west", 1000, 1000, 0)
	a.wantSaid(t, "middle", "No healthy cluster is near shop/back, so the order stays")
	a.pods("middle", "us-west", 2, 0)
	a.pass(4*time.Second, func() { a.wantHome(t, "during middle's dwell time", 1000, 1000, 0) })
	a.pass(time.Minute)
	a.wantHome(t, "after it", 0, 0, 0)
}

func TestFollowersLeaveALostClusterOfTheirDependency(t *testing.T) {
	a := newChain(func(r map[string]*federation.Rules) { r["back"].Regions = []federation.Region{"eu-west", "us-west"} })
	a.export("back", "eu-west")
	a.pass(2 * time.Minute)
	a.wantHome(t, "while no cluster is near", 1000, 1000, 0)
	a.in.Verdicts = maps.Clone(a.in.Verdicts)
	a.in.Verdicts["eu-west"] = federation.Verdict{Kind: federation.ClusterDown}
	a.pass(11 * time.Second)
	a.wantHome(t, "without eu-west", 0, 0, 0)
}

func TestACycleMovesAsOneGroup(t *testing.T) {
	cycle := func(r map[string]*federation.Rules) { r["back"].Near = nearTo("back", "front").Near }
	for _, name := range []string{"front", "middle", "back"} {
		a := newChain(cycle)
		together := func() { a.wantHome(t, "around a fault of "+name, a.home(name), a.home(name), a.home(name)) }
		a.pods(name, "us-east", 0, 0)
		a.pass(time.Minute, together)
		a.wantHome(t, "after the fault", 0, 0, 0)
		a.pods(name, "us-east", 2, 0)
		a.pass(30*time.Second, together)
		a.wantHome(t, "after the cure", 1000, 1000, 1000)
	}
	a := newChain(func(r map[string]*federation.Rules) {
		cycle(r)
		r["front"].Regions, r["back"].Regions = []federation.Region{"us-east"}, []federation.Region{"us-west"}
	})
	a.pass(time.Minute, func() { a.wantHome(t, "with orders that contradict each other", 1000, 1000, 0) })
}

func TestSimulateNamesTheFollowersThatMove(t *testing.T) {
	a := newChain(nil)
	fleet := routing.Fleet{Inputs: a.in, State: a.router.State(), Now: a.now}
	s := routing.Simulate(fleet, []routing.Loss{{Cluster: "us-east", Service: appService("back")}}, nil)
	if len(s.Services) != 3 {
		t.Fatalf("%d services are named, want 3", len(s.Services))
	}
	for _, r := range s.Services[1].Callers {
		if s.Services[1].Port != appPort("front") || r.After["us-west"] != 1000 {
			t.Errorf("%s from %s would go to %v", s.Services[1].Port, r.Cluster, r.After)
		}
	}
	a = newChain(func(r map[string]*federation.Rules) { r["back"].Active.Cluster = "us-east" })
	if s = routing.Simulate(routing.Fleet{Inputs: a.in, Now: a.now}, []routing.Loss{{Cluster: "us-west", Service: appService("back")}}, nil); len(s.Services) != 1 {
		t.Errorf("followers that stay are named: %+v", s.Services)
	}
}

func TestAListWithoutEffectIsExplained(t *testing.T) {
	a := newChain(nil)
	members := slices.Values([]federation.Member{{Name: "us-east"}})
	for near, want := range map[string]string{"cart": "no cluster exports shop/cart", "checkout": "names only the policy's own target"} {
		if got := strings.Join(routing.Ineffective(ruledBy(nearTo(near))[0], members, a.in.Exports), "; "); !strings.Contains(got, want) {
			t.Errorf("near %s: %q, want %q", near, got, want)
		}
	}
}
