package console

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/adminapi"
	"github.com/causeway-mesh/causeway/federation/decide/plan"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

var checkout = federation.ServicePort{Service: federation.ServiceName{Namespace: "shop", Name: "checkout"}, Port: 80}

// rig is a console in the cluster eu, whose routes the real router decides. east-1 and east-2 are the
// nearest exporters of checkout, and west is the other one.
type rig struct {
	*Console
	in     routing.Inputs
	router routing.Router
	now    time.Duration
	view   atomic.Pointer[reconcile.View]
}

func newRig() *rig {
	r := &rig{in: routing.Inputs{
		Self: "eu", Members: map[federation.ClusterName]federation.Member{"eu": {Name: "eu", Region: "eu"}},
		Exports: map[federation.ServiceName][]federation.Export{}, Egress: map[federation.ServicePort]routing.EgressPort{checkout: {Port: 20000}},
		Health: map[federation.ClusterName]map[federation.ServicePort]federation.HeldRecord{},
	}}
	for _, m := range []federation.Member{{Name: "east-1", Region: "east"}, {Name: "east-2", Region: "east"}, {Name: "west", Region: "west"}} {
		r.in.Members[m.Name] = m
		r.in.Exports[checkout.Service] = append(r.in.Exports[checkout.Service], federation.Export{
			Cluster: m.Name, Service: checkout.Service, Ports: []federation.ExportedPort{{Port: 80, Protocol: federation.TCP}},
		})
		r.in.Health[m.Name] = map[federation.ServicePort]federation.HeldRecord{checkout: {HealthRecord: federation.HealthRecord{Cluster: m.Name, Port: checkout, Ready: 2, Total: 2}}}
	}
	r.Console = New(Deps{View: r.view.Load, API: adminapi.NewServer(adminapi.Deps{Engine: rigEngine{r}}), Replica: "op-1", Federation: func() string { return "prod" }})
	r.round()
	return r
}

// round decides a second later, with the given regions down.
func (r *rig) round(down ...federation.Region) {
	r.now += time.Second
	r.in.Verdicts = map[federation.ClusterName]federation.Verdict{}
	var members []reconcile.MemberView
	for _, name := range []federation.ClusterName{"east-1", "east-2", "eu", "west"} {
		m := r.in.Members[name]
		verdict := federation.Verdict{Kind: federation.Reachable, RTT: map[federation.Region]time.Duration{"east": 60, "west": 140}[m.Region] * time.Millisecond}
		if slices.Contains(down, m.Region) {
			verdict.Kind, verdict.Cause = federation.ClusterDown, "nobody reaches it"
		}
		r.in.Verdicts[name], members = verdict, append(members, reconcile.MemberView{Member: m, Self: name == "eu", Verdict: verdict})
	}
	r.router.Update(r.in, routing.News{}, r.now)
	r.change(func(v *reconcile.View) {
		v.Members, v.Decisions, v.Table.Sequence = members, r.router.Decisions(), r.router.Changes()
	})
}

// change publishes an edited copy of the View, and has the console look at it.
func (r *rig) change(edit func(*reconcile.View)) {
	v := reconcile.View{
		Configured: true, Leading: true, StoreSynced: true, Self: "eu", Store: reconcile.StoreStatus{Connected: true},
		Gossip: reconcile.GossipStatus{Running: true}, Gateways: []reconcile.GatewayView{{Connected: true}},
	}
	if last := r.view.Load(); last != nil {
		v = *last
	}
	edit(&v)
	r.view.Store(&v)
	r.observe()
}

// rigEngine answers the admin API from the rig's router.
type rigEngine struct{ r *rig }

func (e rigEngine) View() *reconcile.View { return e.r.view.Load() }

func (e rigEngine) Plan(plan.Change) (plan.Plan, error) { return plan.Plan{}, engine.ErrNotDecided }

func (e rigEngine) Explain(only func(federation.ServicePort) bool) (out []routing.Decision, err error) {
	if d, ok := e.r.router.Explain(checkout); ok && only(checkout) {
		out = append(out, d)
	}
	return out, nil
}

func (e rigEngine) Fleet() (routing.Fleet, error) {
	return routing.Fleet{Inputs: e.r.in, State: e.r.router.State(), Now: e.r.now}, nil
}

func get[T any](t *testing.T, r *rig, path string) T {
	t.Helper()
	return ask[T](t, r, http.MethodGet, path)
}

func ask[T any](t *testing.T, r *rig, method, path string) (response T) {
	t.Helper()
	w := httptest.NewRecorder()
	r.Handler().ServeHTTP(w, httptest.NewRequest(method, "http://localhost"+path, nil))
	if err := json.Unmarshal(w.Body.Bytes(), &response); err != nil {
		t.Fatalf("%s: %d %s: %v", path, w.Code, w.Body, err)
	}
	return response
}

func TestAServiceCountsAsMovedUntilItIsBack(t *testing.T) {
	r := newRig()
	want := func(when string, state routeState) serviceSummary {
		t.Helper()
		s := get[overview](t, r, "/api/overview").Services
		if s.Total != 1 || s.States[state] != 1 {
			t.Fatalf("%s: %+v, want %s", when, s, state)
		}
		return s
	}
	want("at first", routeOK)
	r.round("west")
	want("without its backup", routeReduced)
	r.round("east")
	if s := want("without its home", routeMoved); !slices.Equal(s.MovedFrom, []departure{{"east", "unreachable"}}) || !slices.Equal(s.MovedTo, []federation.Region{"west"}) {
		t.Errorf("moved from %v to %v", s.MovedFrom, s.MovedTo)
	}
	for range 120 {
		r.round("east")
	}
	want("two minutes later", routeMoved)
	r.round()
	want("during the dwell time", routeMoved)
	for range 120 {
		r.round()
	}
	want("after the failback", routeOK)
	r.round("east", "west")
	want("without any exporter", routeUnserved)
}

func TestAReturnShowsHowFarItHasCome(t *testing.T) {
	r := newRig()
	r.in.Exports = map[federation.ServiceName][]federation.Export{checkout.Service: r.in.Exports[checkout.Service][1:]} // east-2 and west
	r.round()
	r.in.Drains = []federation.Drain{{ID: federation.PolicyID{Origin: "eu", Name: "east"}, Region: "east", ReturnRamp: 3 * time.Minute}}
	for range 60 {
		r.round()
	}
	r.in.Drains = nil
	for range 45 {
		r.round()
	}
	o := get[overview](t, r, "/api/overview")
	if p := o.Services.Urgent[0]; p.Label != (label{toneWarn, "Returning: 30 %"}) || p.Headline != "goes to east-2 (30 %) and west (70 %)" || o.Headline != "1 service is returning: 30 %." {
		t.Errorf("%q: %+v", o.Headline, p)
	}
	for range 180 {
		r.round()
	}
	if got := get[overview](t, r, "/api/overview").Answers[1].Title; got != "Nothing has moved" {
		t.Errorf("after the ramp: %q", got)
	}
}

func TestARampToANewFirstChoiceIsNoReturn(t *testing.T) {
	r := newRig()
	for range 60 {
		r.round()
	}
	p := &federation.Policy{ID: federation.PolicyID{Origin: "eu", Namespace: "shop", Name: "west-first"}}
	p.Targets, p.Regions, p.Spill.Ramp = []federation.ServiceName{checkout.Service}, []federation.Region{"west", "east"}, time.Minute
	r.in.Policies = []*federation.Policy{p}
	for range 15 {
		r.round()
	}
	if got := get[overview](t, r, "/api/overview").Services.Urgent[0].Label.Text; got != "Moving: 30 %" {
		t.Error(got)
	}
}

func TestTheFilterFindsTheWordsOnScreen(t *testing.T) {
	r := newRig()
	r.round("west")
	for filter, want := range map[string]int{"Fewer+clusters": 1, "checkout+": 1, "+none+SET+east-2": 1, "Reduced": 1, "checkout+normal": 0} {
		if got := get[struct{ Matches int }](t, r, "/api/services?filter="+filter).Matches; got != want {
			t.Errorf("%q has %d matches, want %d", filter, got, want)
		}
	}
}

func TestAPartialSpillIsShown(t *testing.T) {
	r := newRig()
	for _, name := range []federation.ClusterName{"east-1", "east-2"} {
		record := r.in.Health[name][checkout]
		record.Ready, record.Total = 2, 10
		r.in.Health[name][checkout] = record
	}
	r.router = routing.Router{} // decides without a ramp
	r.round()
	if s := get[overview](t, r, "/api/overview").Services; s.States[routeSpilling] != 1 {
		t.Errorf("%+v", s)
	}
}

func TestObjectiveStates(t *testing.T) {
	promised := federation.Objectives{Availability: 999_000}
	for want, burn := range map[objectiveState]routing.Burn{
		objectiveUnknown: {},
		objectiveMet:     {Known: true, Short: 0.5, Long: 3},
		objectiveMissed:  {Known: true, Short: 20, Long: 2},
		objectiveBurning: {Known: true, Short: 20, Long: 20},
	} {
		if got := objectivesOf(promised, burn).State; got != want {
			t.Errorf("%+v: %s, want %s", burn, got, want)
		}
	}
}

func TestAWaitingPageGetsNewsAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig()
		path, began := fmt.Sprint("/api/overview?after=", get[overview](t, r, "/api/overview").Revision), time.Now()
		if o := get[overview](t, r, path); time.Since(began) != refreshEvery || o.AgeMS != refreshEvery.Milliseconds() {
			t.Errorf("without news: answered after %s, with a View of %d ms", time.Since(began), o.AgeMS)
		}
		began = time.Now()
		time.AfterFunc(newsEvery/2, func() { r.round("east") })
		if o := get[overview](t, r, path); time.Since(began) > newsEvery || len(o.Events) != 1 {
			t.Errorf("with news: answered after %s, with %+v", time.Since(began), o.Events)
		}
	})
}

func TestSilentSourcesAreNamed(t *testing.T) {
	r := newRig()
	if got := get[overview](t, r, "/api/overview").Warnings; len(got) > 0 {
		t.Errorf("a healthy operator warns: %q", got)
	}
	r.change(func(v *reconcile.View) {
		v.Store, v.Gateways = reconcile.StoreStatus{Reason: "Unreachable", Age: time.Minute}, nil
	})
	want := []string{
		"The policy store was last heard 1m0s ago (Unreachable). Members, policies, drains and drills are as of then.",
		"No gateway reports to this operator. This cluster's traffic and latency are unknown.",
	}
	if diff := cmp.Diff(want, get[overview](t, r, "/api/overview").Warnings); diff != "" {
		t.Error(diff)
	}
}

func TestTheListOfServicesIsBoundedAndTheFilterFindsTheRest(t *testing.T) {
	r := newRig()
	r.change(func(v *reconcile.View) {
		d := v.Decisions[checkout]
		v.Decisions = map[federation.ServicePort]routing.Decision{}
		for i := range 2 * maxListedPorts {
			d.Port.Service.Name = fmt.Sprintf("api-%03d", i)
			v.Decisions[d.Port] = d
		}
	})
	type list struct {
		Matches int
		Ports   []port
	}
	if got := get[list](t, r, "/api/services"); got.Matches != 2*maxListedPorts || len(got.Ports) != maxListedPorts {
		t.Errorf("%d of %d ports", len(got.Ports), got.Matches)
	}
	if got := get[list](t, r, "/api/services?filter=API-399"); len(got.Ports) != 1 || got.Ports[0].Service != "shop/api-399" {
		t.Errorf("filtered: %+v", got)
	}
}

func TestADeadClusterDoesNotHideASlowPair(t *testing.T) {
	r := newRig()
	r.round("east")
	pairs := []explain.RegionPair{
		{From: "eu", To: "eu", State: explain.PairOK}, {From: "eu", To: "east", State: explain.PairDown},
		{From: "east", To: "eu", State: explain.PairStale}, {From: "eu", To: "west", State: explain.PairSlow},
	}
	if troubled := sortPairs(r.view.Load(), pairs); troubled != 1 || pairs[0].State != explain.PairSlow {
		t.Errorf("%d troubled of %+v", troubled, pairs)
	}
}

func TestOnlyTheLeaderKeepsConnections(t *testing.T) {
	r := newRig()
	for leading, want := range map[bool]string{true: "", false: "close"} {
		r.change(func(v *reconcile.View) { v.Leading = leading })
		w := httptest.NewRecorder()
		r.Handler().ServeHTTP(w, httptest.NewRequest(http.MethodGet, "http://localhost/api/overview", nil))
		if got := w.Header().Get("Connection"); got != want {
			t.Errorf("leading %v: Connection is %q, want %q", leading, got, want)
		}
	}
}
