package diagnosis_test

import (
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/explain/diagnosis"
)

const trialEvery = 200

// tier is one service of an application whose pods are all in home, unless it has moved.
type tier struct {
	port federation.ServicePort
	// It makes so many calls to next, one after another. A tolerant one ignores their failures.
	next     *tier
	times    int
	tolerant bool
	takes    time.Duration
	// fail and hang are the shares of its requests that do so for its own reasons.
	fail, hang float64
	moved      bool
	// left is the gateways' evidence for sending its calls to the standby, whose pods call nothing that home sees.
	// One call in trialEvery still goes home.
	left federation.Degradation
	// pooled says that its callers hold connections to it, in which gateways see no requests.
	pooled bool
	// near is its policy's list, and fenced says that it has an active cluster.
	near   []federation.ServiceName
	fenced bool
}

// application is a chain of services, and what the gateways of home would report of it.
type application struct {
	random *rand.Rand
	tiers  []*tier
	rate   int
	// timeout is how long the outermost client waits, and all calls end with it. With 0 a call that hangs never ends.
	timeout time.Duration
	// unseen says that the first tier is called directly.
	unseen bool
	onHost []federation.ServiceName

	now     time.Duration
	seconds []*table.GatewayReport
	open    table.Pairs
	tracker diagnosis.Tracker
}

func newApplication(seed uint64, names ...string) *application {
	a := &application{random: rand.New(rand.NewPCG(seed, 0)), rate: 10, timeout: 3 * time.Second, open: table.Pairs{}}
	for i, text := range names {
		name, _ := federation.ParseServiceName(text)
		a.tiers = append(a.tiers, &tier{port: federation.ServicePort{Service: name, Port: 80}, times: 1, takes: 3 * time.Millisecond})
		if i > 0 {
			a.tiers[i-1].next = a.tiers[i]
		}
	}
	return a
}

func drawApplication(t *rapid.T) *application {
	names := []string{"shop/front", "shop/middle", "shop/inner", "shop/back"}
	a := newApplication(rapid.Uint64().Draw(t, "seed"), names[rapid.IntRange(0, 2).Draw(t, "first"):]...)
	a.rate = rapid.IntRange(3, 20).Draw(t, "calls a second")
	a.tiers[len(a.tiers)-2].times = rapid.IntRange(1, 20).Draw(t, "calls a request")
	return a
}

func (a *application) lastTier() *tier { return a.tiers[len(a.tiers)-1] }

func (a *application) call(from federation.ServiceName, to *tier, depth int) (took time.Duration, failed, hung bool) {
	if !to.left.IsZero() && a.random.IntN(trialEvery) > 0 {
		a.count(table.PairTarget{CallPair: federation.CallPair{Caller: from, Port: to.port}, Cluster: standby}, to.takes, 66*time.Millisecond, false, false)
		return to.takes, false, false
	}
	took = time.Duration(float64(to.takes) * math.Exp(0.3*a.random.NormFloat64()))
	failed, hung = a.random.Float64() < to.fail, a.random.Float64() < to.hang
	for i := 0; i < to.times && to.next != nil && !hung && depth < 6; i++ {
		more, bad, stuck := a.call(to.port.Service, to.next, depth+1)
		if took, hung = took+more, stuck; bad && !to.tolerant {
			failed = true
			break
		}
	}
	pair := table.PairTarget{CallPair: federation.CallPair{Caller: from, Port: to.port}}
	if hung && a.timeout == 0 && depth > 0 {
		a.open[pair] = a.open[pair].Plus(table.PairStats{Open: 1})
		return 0, false, true
	}
	link := time.Duration(0)
	if pair.Cluster = home; to.moved {
		pair.Cluster, link = standby, 66*time.Millisecond
	}
	if hung {
		took, failed = max(a.timeout, time.Second), false
	}
	if to.pooled {
		a.open[table.PairTarget{CallPair: pair.CallPair}] = table.PairStats{Open: 4}
	} else if depth > 0 || !a.unseen {
		a.count(pair, took, link, failed, hung)
	}
	return took + link, failed, hung
}

func (a *application) count(pair table.PairTarget, pod, link time.Duration, failed, hung bool) {
	report := a.seconds[len(a.seconds)-1]
	if report.Requests[pair.Port] == nil {
		report.Requests[pair.Port] = map[federation.ClusterName]table.RequestStats{}
	}
	s, p := report.Requests[pair.Port][pair.Cluster], table.PairStats{Count: 1, Time: pod + link}
	s.Observe(pod+link, failed)
	s.Split.Gateways.Observe(0)
	s.Split.Link.Observe(link)
	s.Split.Pod.Observe(pod)
	if hung {
		s.Split.Unanswered++
		s.Answers[federation.AnswerAbandoned]++
		p.Left++
	} else if failed {
		s.Split.Calls[table.SourcePod]++
		s.Split.Tries[table.SourcePod]++
		p.Failed++
	}
	report.Requests[pair.Port][pair.Cluster], report.Pairs[pair] = s, report.Pairs[pair].Plus(p)
}

func (a *application) step() report {
	for range diagnosis.Interval / time.Second {
		a.seconds = append(a.seconds[max(0, len(a.seconds)-9):], &table.GatewayReport{Requests: table.Requests{}, Pairs: table.Pairs{}})
		for range a.rate {
			a.call(federation.ServiceName{}, a.tiers[0], 0)
		}
		a.now += time.Second
	}
	in := diagnosis.Input{
		Now: a.now, Wall: time.Unix(0, 0).Add(a.now), Self: home, Gateways: append(slices.Clone(a.seconds), &table.GatewayReport{Pairs: a.open}), Requests: table.Requests{},
		Members:   map[federation.ClusterName]federation.Member{home: {Name: home, Region: "east"}, standby: {Name: standby, Region: "west"}},
		Decisions: map[federation.ServicePort]routing.Decision{}, OnHostNetwork: a.onHost,
	}
	for _, one := range a.tiers {
		candidates := []routing.Candidate{{Cluster: home, In: true, Share: 1000, Reason: routing.ReasonHealthy}, {Cluster: standby, In: true, Reason: routing.ReasonHealthy}}
		if one.moved {
			candidates = []routing.Candidate{{Cluster: standby, In: true, Share: 1000, Reason: routing.ReasonHealthy}, {Cluster: home, Reason: routing.ReasonNoReadyEndpoints}}
		}
		candidates[0].Degraded = one.left
		for i := range candidates {
			candidates[i].Region = in.Members[candidates[i].Cluster].Region
		}
		d := routing.Decision{Port: one.port, Candidates: candidates, AppProtocol: map[bool]string{false: "http"}[one.pooled], Near: one.near}
		d.Fence.On = one.fenced
		in.Decisions[one.port] = d
	}
	for _, second := range a.seconds {
		for port, targets := range second.Requests {
			if in.Requests[port] == nil {
				in.Requests[port] = map[federation.ClusterName]table.RequestStats{}
			}
			for cluster, s := range targets {
				in.Requests[port][cluster] = in.Requests[port][cluster].Plus(s)
			}
		}
	}
	return report{a.tracker.Observe(&in)}
}

func (a *application) after(d time.Duration) (last report) {
	for range d / diagnosis.Interval {
		last = a.step()
	}
	return last
}

var chainFaults = map[string]func(*application, *tier){
	"fails":          func(_ *application, t *tier) { t.fail = 1 },
	"fails at times": func(_ *application, t *tier) { t.fail = 0.4 },
	"hangs":          func(_ *application, t *tier) { t.hang = 1 },
	"hangs for ever": func(a *application, t *tier) { t.hang, a.timeout = 1, 0 },
	"is slow":        func(_ *application, t *tier) { t.takes = 300 * time.Millisecond },
}

func drawFault(t *rapid.T) func(*application, *tier) {
	return chainFaults[rapid.SampledFrom([]string{"fails", "fails at times", "hangs", "hangs for ever", "is slow"}).Draw(t, "fault")]
}

func TestPropertyTheRootIsTheServiceWithTheFault(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		a := drawApplication(t)
		a.after(time.Minute)
		at := rapid.IntRange(1, len(a.tiers)-1).Draw(t, "faulty tier")
		drawFault(t)(a, a.tiers[at])
		root := a.tiers[at].port.Service.String()
		for since := diagnosis.Interval; since <= time.Minute; since += diagnosis.Interval {
			d := a.step().Of(a.tiers[0].port)
			named := d.Root != nil && d.Root.Service == root && len(d.Root.Through) == at-1
			beyond := d.Root != nil && len(d.Root.Through) >= at
			if beyond || since >= 20*time.Second && !named {
				t.Fatalf("after %s the root is %+v, want %s: %s", since, d.Root, root, d)
			}
		}
	})
}

func TestPropertyADependencyThatAlwaysHasErrorsIsNotBlamed(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		a := drawApplication(t)
		caller := a.tiers[len(a.tiers)-2]
		caller.tolerant, a.lastTier().fail = true, rapid.Float64Range(0.01, 0.6).Draw(t, "errors")
		a.after(time.Duration(rapid.IntRange(20, 90).Draw(t, "seconds before")) * time.Second)
		drawFault(t)(a, caller)
		var d explain.Diagnosis
		for range 30 {
			if d = a.step().Of(caller.port); d.Root != nil {
				t.Fatal(d)
			}
		}
		if a.timeout > 0 && (!d.Cause.OfPods() || !strings.Contains(d.Next, "does not see")) {
			t.Fatalf("%s: %s", d.Cause, d)
		}
	})
}

func TestAMovedDependencyIsNamedWithTheWayThere(t *testing.T) {
	a := newApplication(1, "shop/front", "shop/middle", "shop/back")
	a.tiers[1].times = 20
	a.after(time.Minute)
	a.lastTier().moved = true
	d := a.after(20 * time.Second).Of(a.tiers[0].port)
	const want = "Slow because `middle` calls `back` in us-west, 20 times a request: `back` has no ready pod in us-east. The way there: `front` → `middle` → `back`."
	if t.Log(d); !strings.HasPrefix(d.Finding, want) || !strings.Contains(d.Next, "list `back` in `spec.near` of the RoutingPolicy of `middle`") {
		t.Error("want " + want + ", and the hint")
	}
	if strings.Count(d.Finding, "no ready pod") != 1 || !strings.Contains(d.Finding, "Each call to `back` takes ") {
		t.Error("want the reason once, and the time of a call")
	}
	a.lastTier().moved = false
	if d := a.after(20 * time.Second).Of(a.tiers[0].port); d.Cause != explain.CauseNone {
		t.Errorf("after the return: %s", d)
	}
}

func TestAMovedDependencyStaysTheCauseAfterItsCallerHasMovedToo(t *testing.T) {
	for _, dependency := range []string{"shop/route", "maps/route"} {
		a := newApplication(1, "shop/front", dependency)
		front, route := a.tiers[0], a.lastTier()
		front.times = 10
		a.after(time.Minute)
		route.moved = true
		a.after(10 * time.Second)
		front.left = federation.Degradation{Symptom: federation.SymptomAbandoned, Here: 1000, Moved: 1000, Other: standby}
		var last report
		for since := time.Duration(0); since < 5*time.Minute; since += diagnosis.Interval {
			last = a.step()
			if d := last.Of(front.port); d.Cause != explain.CauseDependency || d.Root.Service != dependency {
				t.Fatalf("%s after the front has moved: %s: %s", since, d.Cause, d)
			}
		}
		for last = a.step(); strings.HasPrefix(last.Of(front.port).Finding, "Slow because"); { // a trial shows the dependency again
			last = a.step()
		}
		wantSentence(t, last.Of(front.port), explain.CauseDependency, "Calls have left us-east because `front` calls ", "route` has no ready pod in us-east.", "spec.near")
		if owner := last.ForOwner(front.port); strings.Contains(owner.Finding, "no ready pod") != (dependency == "shop/route") {
			t.Errorf("the owner of shop reads: %s", owner)
		}
		route.moved = false
		if d := a.after(20 * time.Second).Of(front.port); d.Cause == explain.CauseDependency {
			t.Errorf("after the dependency's return: %s", d)
		}
	}
}

func TestADistantDatabaseIsNamedButNeitherBlamedNorCleared(t *testing.T) {
	a := newApplication(1, "shop/front", "shop/db")
	a.lastTier().pooled = true
	a.after(time.Minute)
	a.lastTier().moved = true
	d := a.after(20 * time.Second).Of(a.tiers[0].port)
	if d.Root != nil || !strings.Contains(d.Next, "They connect to `db` in us-west") || !strings.Contains(d.Next, "spec.near") || strings.Contains(d.Next, "do not account") {
		t.Error(d)
	}
}

func TestMoreCallsForEachRequestAreTheCallersFault(t *testing.T) {
	a := newApplication(1, "shop/front", "shop/back")
	a.after(time.Minute)
	a.tiers[0].times = 50
	if d := a.after(20 * time.Second).Of(a.tiers[0].port); d.Cause != explain.CausePodsSlow {
		t.Error(d)
	}
}

func TestAnOwnerLearnsOnlyWhatItsPodsHaveGot(t *testing.T) {
	a := newApplication(1, "shop/front", "shop/middle", "bank/ledger", "bank/vault")
	a.after(time.Minute)
	a.lastTier().fail = 1
	got := a.after(20 * time.Second)
	all, owner := got.Of(a.tiers[0].port), got.ForOwner(a.tiers[0].port)
	if t.Log(all); all.Root == nil || all.Root.Service != "bank/vault" {
		t.Errorf("the root is %+v", all.Root)
	}
	if t.Log(owner); owner.Root.Service != "bank/ledger" || owner.Root.Cause != explain.CauseUndecided || strings.Contains(owner.String(), "vault") || strings.Contains(owner.String(), "Pods in") {
		t.Errorf("the owner learns too much: %+v", owner.Root)
	}
}

func TestACycleEndsAndBlamesNobody(t *testing.T) {
	a := newApplication(1, "shop/one", "shop/two")
	a.tiers[1].next = a.tiers[0]
	a.after(time.Minute)
	a.tiers[1].fail = 1
	a.after(10 * time.Second)
	for range 20 {
		if d := a.step().Of(a.tiers[0].port); d.Root != nil || !strings.Contains(d.Next, "cycle") {
			t.Fatal(d)
		}
	}
	a.tiers[1].fail = 0
	if d := a.after(20 * time.Second).Of(a.tiers[0].port); d.Cause != explain.CauseNone {
		t.Errorf("after the repair: %s", d)
	}
}

func TestAServiceThatIsCalledDirectlyNamesItsTroubledDependency(t *testing.T) {
	a := newApplication(1, "shop/front", "shop/middle", "bank/back")
	a.unseen = true
	a.after(time.Minute)
	a.lastTier().fail = 1
	got := a.after(20 * time.Second)
	d := got.Of(a.tiers[0].port)
	if t.Log(d); d.Cause != explain.CauseNone || !strings.Contains(d.Finding, "`bank/back`") || strings.Contains(got.ForOwner(a.tiers[0].port).String(), "back") {
		t.Error("want no cause, and the dependency named, but not to the owner")
	}
}

func TestPairsAreBoundedAndForgotten(t *testing.T) {
	var tracker diagnosis.Tracker
	in := diagnosis.Input{Now: 1, Gateways: []*table.GatewayReport{{Pairs: table.Pairs{}}}, Decisions: map[federation.ServicePort]routing.Decision{checkout: {}}}
	for i := range 3 * table.MaxReportedPairs {
		caller := federation.ServiceName{Namespace: "shop", Name: time.Duration(i).String()}
		in.Gateways[0].Pairs[table.PairTarget{CallPair: federation.CallPair{Caller: caller, Port: checkout}}] = table.PairStats{Count: 1}
	}
	if n := len(tracker.Observe(&in).Pairs); n != 2*table.MaxReportedPairs {
		t.Errorf("%d pairs are kept", n)
	}
	in.Now, in.Gateways = time.Hour, nil
	if n := len(tracker.Observe(&in).Pairs); n != 0 {
		t.Errorf("%d pairs are kept after an hour without calls", n)
	}
}

func TestNearIsSuggestedOnlyWhereItWouldChangeSomething(t *testing.T) {
	for _, pooled := range []bool{false, true} {
		a := newApplication(1, "shop/front", "shop/back")
		front, back := a.tiers[0], a.lastTier()
		back.pooled = pooled
		a.after(time.Minute)
		back.moved, front.near = true, []federation.ServiceName{{Namespace: "other", Name: "back"}}
		if d := a.after(20 * time.Second).Of(front.port); !strings.Contains(d.Next, "spec.near") {
			t.Errorf("with another service in the list: %s", d)
		}
		front.near = append(front.near, back.port.Service)
		if d := a.step().Of(front.port); strings.Contains(d.Next, "spec.near") || !strings.Contains(d.Next, "keeps it near `back` already") {
			t.Errorf("once declared: %s", d)
		}
		front.near, front.fenced = nil, true
		if d := a.step().Of(front.port); strings.Contains(d.Next, "near") || !strings.Contains(d.String(), "`back` in us-west") {
			t.Errorf("with an active cluster: %s", d)
		}
	}
}

func TestAnOwnerLearnsOfNoCycleInAnotherNamespace(t *testing.T) {
	a := newApplication(1, "shop/front", "shop/middle", "bank/one", "bank/two")
	a.lastTier().next = a.tiers[2]
	a.after(time.Minute)
	a.tiers[2].fail = 0.3
	a.lastTier().fail = 0.3
	got := a.after(20 * time.Second)
	if all, owner := got.Of(a.tiers[0].port), got.ForOwner(a.tiers[0].port); !strings.Contains(all.Next, "cycle") || strings.Contains(owner.String(), "cycle") {
		t.Errorf("all: %s\nthe owner: %s", all, owner)
	}
}

func TestCallsFromTheAddressOfANodeAreNobodys(t *testing.T) {
	a := newApplication(1, "shop/agent", "shop/back")
	agent, back := a.tiers[0].port, a.lastTier().port
	a.after(time.Minute) // before the pod is known for what it is
	a.onHost, a.lastTier().fail = []federation.ServiceName{agent.Service}, 1
	got := a.after(20 * time.Second)
	if d := got.Of(agent); d.Root != nil || !strings.Contains(d.Next, "use hostNetwork") {
		t.Error(d)
	}
	a.onHost = nil
	for _, r := range []report{got, a.after(table.UseWindow)} {
		if _, known := r.Pairs[federation.CallPair{Caller: agent.Service, Port: back}]; known || r.Pairs[federation.CallPair{Port: back}].Count != 100 {
			t.Errorf("want all calls among the other clients': %v", r.Pairs)
		}
	}
}
