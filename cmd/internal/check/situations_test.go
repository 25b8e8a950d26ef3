package check

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/adminapi"
	"github.com/causeway-mesh/causeway/federation/adminapi/console"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/plan"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/explain"
	peergossip "github.com/causeway-mesh/causeway/federation/gossip"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// situation is the leading operator of eu-west: its real control loop, admin API and console. The test plays
// the policy store, gossip and one gateway. us-east and us-west export shop/front and shop/back, which front calls.
type situation struct {
	t       *testing.T
	random  *rand.Rand
	state   *reconcile.State
	in      reconcile.Inputs
	now     time.Duration
	view    *reconcile.View
	handler http.Handler

	exporters   []federation.ClusterName
	front, back federation.ServicePort
	cut         map[federation.ClusterName]bool
	records     map[federation.ClusterName]map[federation.ServicePort]federation.HeldRecord
	story       []string
}

func (s *situation) View() *reconcile.View { return s.view }

func (s *situation) Plan(plan.Change) (plan.Plan, error) { return plan.Plan{}, engine.ErrNotDecided }

func (s *situation) Explain(only func(federation.ServicePort) bool) ([]routing.Decision, error) {
	if decisions, ok := s.state.Explain(only); ok {
		return decisions, nil
	}
	return nil, engine.ErrNotDecided
}

func (s *situation) Fleet() (routing.Fleet, error) {
	if fleet, ok := s.state.Fleet(); ok {
		return fleet, nil
	}
	return routing.Fleet{}, engine.ErrNotDecided
}

func newSituation(t *testing.T, seed uint64) *situation {
	port := func(name string) federation.ServicePort {
		return federation.ServicePort{Service: federation.ServiceName{Namespace: "shop", Name: name}, Port: 80}
	}
	s := &situation{
		t: t, random: rand.New(rand.NewPCG(seed, 0)), state: reconcile.NewState(reconcile.Config{Replica: "op-1"}),
		exporters: []federation.ClusterName{"us-east", "us-west"}, front: port("front"), back: port("back"),
		cut: map[federation.ClusterName]bool{}, records: map[federation.ClusterName]map[federation.ServicePort]federation.HeldRecord{},
	}
	s.in = reconcile.Inputs{Spec: &reconcile.Spec{Federation: "prod", Cluster: "eu-west", Region: "eu-west"}, Epoch: 1}
	s.in.Local.Egress, s.in.Local.Holds = map[federation.ServicePort]routing.EgressPort{s.front: {Port: 20000}, s.back: {Port: 20001}}, &reconcile.KeptHolds{Epoch: 1}
	s.in.Connections.StoreSynced, s.in.Connections.Store.Connected, s.in.Connections.Gossip.Running = true, true, true
	st := policystore.State{
		Members: map[federation.ClusterName]federation.Member{"eu-west": {Name: "eu-west", Region: "eu-west"}}, Exports: map[federation.ServiceName][]federation.Export{},
		Presence: map[federation.ClusterName]federation.Presence{"us-west": {Rates: federation.CallRates{Pairs: map[federation.CallPair]float64{{Caller: s.front.Service, Port: s.back}: 10}}}},
	}
	for i, c := range s.exporters {
		st.Members[c] = federation.Member{Name: c, Region: federation.Region(c), Gateways: []federation.GatewayAddress{{Instance: "gw-1", Address: "10.0.0.9:15443"}}}
		s.records[c] = map[federation.ServicePort]federation.HeldRecord{}
		for p := range s.in.Local.Egress {
			st.Exports[p.Service] = append(st.Exports[p.Service], federation.Export{Cluster: c, Service: p.Service, Order: uint64(i + 1), Ports: []federation.ExportedPort{{Port: 80, Protocol: federation.TCP}}})
			s.setPods(c, p, 2, 0)
		}
	}
	st.Policies = []*federation.Policy{s.policyFor(seed)}
	s.in.Store.State = &st
	name := func() string { return "prod" }
	s.handler = console.New(console.Deps{View: s.View, API: adminapi.NewServer(adminapi.Deps{Engine: s, Federation: name}), Federation: name}).Handler()
	s.run(10)
	return s
}

func (s *situation) tell(format string, args ...any) {
	s.story = append(s.story, fmt.Sprintf("%s: %s", s.now, fmt.Sprintf(format, args...)))
}

func (s *situation) policyFor(seed uint64) *federation.Policy {
	p := &federation.Policy{ID: federation.PolicyID{Origin: "eu-west", Namespace: "shop", Name: "rules"}, Order: 1, Revision: 1}
	p.Generation, p.Targets, p.Spill = 1, []federation.ServiceName{s.back.Service}, federation.Spill{Ramp: 10 * time.Second, Dwell: 2 * time.Second}
	switch seed % 4 {
	case 0:
		p.HoldAfter = 2 * time.Second
		s.tell("back has manual failback")
	case 1:
		p.Active = federation.Active{Cluster: "us-east", Lease: 10 * time.Second, Promotion: 1}
		s.tell("back has an active cluster")
	case 2:
		p.Targets, p.Near = []federation.ServiceName{s.front.Service}, []federation.ServiceName{s.back.Service}
		s.tell("front stays near back")
	}
	return p
}

func (s *situation) setPods(c federation.ClusterName, p federation.ServicePort, ready uint32, failing uint16) {
	s.records[c][p] = federation.HeldRecord{HealthRecord: federation.HealthRecord{
		Cluster: c, Port: p, Ready: ready, Total: 2, Capacity: ready, Failing: federation.Measure{Known: ready > 0, PerMille: failing},
	}}
}

// change makes one thing go wrong, or repairs everything.
func (s *situation) change() {
	c, st := s.exporters[s.random.IntN(2)], *s.in.Store.State
	st.Revision, st.ContentRevision, s.in.Store.State = st.Revision+1, st.Revision+1, &st
	switch s.random.IntN(10) {
	case 0:
		s.cut[c] = true
		s.tell("%s is cut off", c)
	case 1:
		s.setPods(c, s.back, 0, 0)
		s.tell("back has no pods in %s", c)
	case 2:
		s.setPods(c, s.back, 2, 1000)
		s.tell("back fails its health check in %s", c)
	case 3, 4:
		st.Drains = []federation.Drain{{ID: federation.PolicyID{Origin: "eu-west", Name: "d"}, Cluster: c, ReturnRamp: 20 * time.Second, Revision: st.Revision}}
		s.tell("%s is drained", c)
	case 5:
		run := federation.DrillRun{Run: "1", Phase: federation.DrillFailed, Began: time.Now()}
		run.Findings = []federation.Finding{{Service: s.back, Cluster: "us-west", At: time.Now(), Evidence: federation.EvidenceChecks, Failure: "status 401"}}
		st.DrillRuns = map[string]federation.DrillRun{"weekly": run}
		s.tell("a drill has found that back fails in us-west")
	case 6:
		spec := federation.DrillSpec{Target: federation.DrillTarget{Cluster: c}, Fault: federation.Fault{Kind: federation.FaultBlackHole}, Duration: time.Minute}
		st.DrillRuns, s.cut[c] = map[string]federation.DrillRun{"weekly": {Run: "2", Phase: federation.DrillInjected, Began: time.Now(), DrillSpec: spec}}, true
		s.tell("a drill cuts off %s", c)
	default:
		st.Drains, st.DrillRuns = nil, nil
		clear(s.cut)
		for _, c := range s.exporters {
			s.setPods(c, s.back, 2, 0)
		}
		s.tell("all is repaired")
	}
}

// run does a round each second, and lets the console see it.
func (s *situation) run(seconds int) {
	for range seconds {
		time.Sleep(time.Second) // virtual
		s.now, s.in.Wall = s.now+time.Second, time.Now()
		peers := reconcile.Peers{Members: map[federation.ClusterName]peergossip.MemberState{}, News: map[federation.ClusterName]peergossip.News{}, Spoken: map[federation.ClusterName]time.Duration{}}
		report := table.GatewayReport{Instance: "gw-1", Requests: table.Requests{}}
		for i, c := range s.exporters {
			path := table.PathReport{Cluster: c, Address: "10.0.0.9:15443", State: table.PathUp, RTT: time.Duration(60+80*i) * time.Millisecond}
			if s.cut[c] {
				path.State, path.Silence, peers.Members[c], peers.Spoken[c] = table.PathDown, time.Second, peergossip.MemberState{Status: peergossip.Dead}, time.Minute
			} else {
				peers.Members[c], peers.Spoken[c], peers.News[c] = peergossip.MemberState{Status: peergossip.Alive, Heard: true}, 0, peergossip.News{All: true, Records: maps.Clone(s.records[c])}
			}
			report.Paths = append(report.Paths, path)
		}
		s.in.Gateways = reconcile.Gateways{"gw-1": {Report: report, Connected: true, Heard: s.now}}
		s.view = s.state.Step(s.in, s.now, func(reconcile.Announcement) reconcile.Peers { return peers }).View
		askOperator[[]struct{}](s, "GET /api/timeline?kind=none", "")
	}
}

func askOperator[T any](s *situation, route, body string) (answer T) {
	s.t.Helper()
	method, path, _ := strings.Cut(route, " ")
	w := httptest.NewRecorder()
	s.handler.ServeHTTP(w, httptest.NewRequest(method, "http://localhost"+path, strings.NewReader(body)))
	if err := json.Unmarshal(w.Body.Bytes(), &answer); err != nil {
		s.t.Fatalf("%s: %d %s: %v", route, w.Code, w.Body, err)
	}
	return answer
}

func (s *situation) want(holds bool, format string, args ...any) {
	s.t.Helper()
	if !holds {
		s.t.Fatalf("at %s: %s\n%s", s.now, fmt.Sprintf(format, args...), strings.Join(s.story, "\n"))
	}
}

// The parts of the console's data that the commands have too.
type (
	consoleLabel struct {
		Tone explain.Tone
		Text string
	}
	consolePort struct {
		Service, State, Destination, Finding string
		Label                                consoleLabel
		To                                   struct{ Cluster string }
		Labels                               map[string]consoleLabel
		Notes                                []string
	}
	consoleOverview struct {
		Warnings []string
		Answers  []struct{ Topic, Title string }
		Regions  []struct {
			Clusters []struct {
				Name, Verdict string
				Drained       bool
			}
		}
	}
	consolePrediction struct {
		Headline  string
		Tone      explain.Tone
		Takeovers []explain.Takeover
		Ports     []consolePort
	}
)

func sharesByCluster(s *explain.Service) map[string]float64 {
	out := map[string]float64{}
	for _, c := range s.Candidates {
		if c.Share > 0 {
			out[c.Cluster] = c.Share
		}
	}
	return out
}

// compare fails unless all five sources tell the same. It adds the states that it has met to seen.
func (s *situation) compare(seen map[string]bool) {
	status, overview := askOperator[explain.Status](s, "GET /v1/status", ""), askOperator[consoleOverview](s, "GET /api/overview", "")
	facts := healthy(2)
	facts.Status, facts.Service = Read(status, nil), nil
	report := Judge(facts)
	problems := slices.Concat(report.Results(Failed), report.Results(Warning))
	checked := func(check id, words ...string) bool {
		return slices.ContainsFunc(problems, func(r Result) bool {
			return r.Check == string(check) && !slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(r.Message, word) })
		})
	}
	for i, m := range status.Members {
		shown := overview.Regions[i].Clusters[0]
		drained := slices.ContainsFunc(status.Drains, func(d explain.Drain) bool { return strings.HasSuffix(d.Place, m.Name) })
		s.want(shown.Name == m.Name && shown.Verdict == m.Verdict && shown.Drained == drained, "status has %+v and %+v, the console %+v", m, status.Drains, shown)
	}
	for _, d := range status.Drills {
		seen["a running drill"] = true
		events := askOperator[[]struct{ Drill string }](s, "GET /api/timeline?kind=drill", "")
		s.want(checked(runningDrill, d.Name) && len(events) > 0 && events[0].Drill == d.Name, "check or the console (%+v) lacks %s", events, d)
	}
	simulations := askOperator[[]explain.Simulation](s, "POST /v1/simulate", `{"lose": ["region=us-east"]}`)
	s.comparePredictions(&simulations[0], seen)
	for i := range status.Services {
		listed := &status.Services[i]
		explained, shown := askOperator[[]explain.Service](s, "GET /v1/explain?service="+listed.Service, "")[0], askOperator[[]consolePort](s, "GET /api/services/"+listed.Service, "")[0]
		seen[shown.State] = true
		shares := sharesByCluster(listed)
		s.want(listed.Goes == explained.Goes && listed.Goes == shown.To.Cluster, "%s goes to %q in status, %q in explain, %q in the console", listed.Service, listed.Goes, explained.Goes, shown.To.Cluster)
		s.want(maps.Equal(shares, sharesByCluster(&explained)), "status has the shares %v, explain %v", shares, sharesByCluster(&explained))
		s.want(listed.Diagnosis.Cause == explained.Diagnosis.Cause && listed.Diagnosis.Finding == explained.Diagnosis.Finding, "status finds %v, explain %v", listed.Diagnosis, explained.Diagnosis)
		s.want(shown.Finding == listed.Diagnosis.Finding || shown.Label.Tone == explain.ToneGood && listed.Diagnosis.Cause == explain.CauseNone, "status finds %v, the console %+v", listed.Diagnosis, shown)
		s.want(!listed.Troubled() || checked(calls, listed.Service), "check is silent on %v", listed.Diagnosis)
		s.want(!listed.Moving || shown.State != "OK" && overview.Answers[1].Title != "Nothing has moved", "%s is moving, and the console has %+v", listed.Service, shown)
		for _, c := range listed.Candidates {
			s.want(shown.State == "Unserved" || c.Share == 0 || c.Degraded != nil || strings.Contains(shown.Destination, c.Cluster), "status has the shares %v, the console %q", shares, shown.Destination)
			s.want((c.Degraded != nil) == checked(degraded, listed.Service, "degraded in "+c.Cluster), "status has %+v, check %+v", c, problems)
			noted := slices.ContainsFunc(shown.Notes, func(note string) bool { return strings.HasPrefix(note, c.Cluster+" awaits a manual failback") })
			s.want(c.Held == noted && c.Held == checked(failbackHold, listed.Service, "failback to "+c.Cluster), "status has %+v, the console %q, check %+v", c, shown.Notes, problems)
			if c.Held {
				seen["a hold"] = true
			}
		}
		for _, d := range status.FailedDestinations {
			if d.Service == listed.Service {
				s.want(checked(destination, d.Text) || checked(degraded, d.Service, "degraded in "+d.Cluster), "check is silent on %s", d.Text)
				s.want(shown.Labels[d.Cluster].Text != "Standing by" && strings.Contains(strings.Join(overview.Warnings, " "), d.Text), "%s, and the console has %+v", d.Text, shown)
			}
		}
		for _, impact := range simulations[0].Services {
			if at := slices.IndexFunc(impact.Callers, func(c explain.ImpactCaller) bool { return c.Cluster == "eu-west" }); impact.Service == listed.Service && at >= 0 && s.allArrived(&status) {
				s.want(maps.Equal(impact.Callers[at].Before, shares), "%s has the shares %v in status, and %v in simulate", listed.Service, shares, impact.Callers[at].Before)
			}
		}
	}
}

// allArrived says whether no move is under way or pending, which is the state that a simulation starts from.
// A failing health check moves calls only after a dwell time.
func (s *situation) allArrived(status *explain.Status) bool {
	pending := func(c explain.Candidate) bool {
		return c.Share != c.Want || c.Share > 0 && s.records[federation.ClusterName(c.Cluster)][s.back].Failing.PerMille > 0
	}
	return !slices.ContainsFunc(status.Services, func(one explain.Service) bool {
		return one.Moving || one.Waiting || slices.ContainsFunc(one.Candidates, pending)
	})
}

func (s *situation) comparePredictions(simulated *explain.Simulation, seen map[string]bool) {
	shown := askOperator[consolePrediction](s, "POST /api/whatif/us-east", "")
	s.want(shown.Headline == simulated.Headline && slices.Equal(shown.Takeovers, simulated.Takeovers) && (shown.Tone == explain.ToneBad) == simulated.Broken,
		"simulate has %+v, the console %+v", simulated, shown)
	for _, impact := range simulated.Services {
		seen["loss: "+string(impact.Outcome)] = true
		label := shown.Ports[slices.IndexFunc(shown.Ports, func(p consolePort) bool { return p.Service == impact.Service })].Label
		s.want(label.Text == impact.Outcome.Label() && (len(impact.Broken) == 0 || label.Tone == explain.ToneBad), "simulate has %+v, the console %+v", impact, label)
	}
}

func TestTheCommandsAndTheConsoleAgree(t *testing.T) {
	const seeds, changes = 24, 8
	seen := map[string]bool{}
	for seed := range uint64(seeds) {
		synctest.Test(t, func(t *testing.T) {
			s := newSituation(t, seed)
			s.tell("seed %d", seed)
			for range changes {
				s.change()
				s.run(2 + s.random.IntN(15)) // diagnoses are renewed every 2 s
				s.compare(seen)
			}
		})
	}
	for _, state := range []string{
		"OK", "Reduced", "Moved", "Returning", "Unserved", "a hold", "a running drill",
		"loss: FailsOver", "loss: Unserved", "loss: StandbyDrained", "loss: StandbyFails", "loss: NeedsPromotion", "loss: LosesDependency",
	} {
		if !seen[state] {
			t.Errorf("no situation had the state %q, only %v", state, slices.Sorted(maps.Keys(seen)))
		}
	}
}
