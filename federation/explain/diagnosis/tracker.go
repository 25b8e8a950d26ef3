package diagnosis

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/drill"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/explain"
)

const (
	// Interval is how often Observe is to be called.
	Interval = 2 * time.Second
	// maxTargets bounds the baselines, each of which takes about 3 KiB.
	maxTargets = 2 * table.MaxReportedTargets
	// forgetAfter is how long a port or a target is remembered without a try.
	forgetAfter = 24 * time.Hour
	// historyPoints is half an hour of windows.
	historyPoints = 180
)

// Input is what a cluster's leading operator knows at one moment.
type Input struct {
	// Now is a monotonic clock above 0.
	Now  time.Duration
	Wall time.Time
	Self federation.ClusterName
	// Gateways are the recent reports, and Requests their sum.
	Gateways  []*table.GatewayReport
	Requests  table.Requests
	Decisions map[federation.ServicePort]routing.Decision
	Members   map[federation.ClusterName]federation.Member
	DrillRuns map[string]federation.DrillRun
	// APIServerLost says that this operator cannot read its API server, and CallersUnknown that it identifies no caller.
	APIServerLost, CallersUnknown bool
	// OnHostNetwork are the services with a pod whose address is its node's, and so does not tell who calls.
	OnHostNetwork []federation.ServiceName
	// Pods returns those of a port in this cluster; it may be nil.
	Pods func(federation.ServicePort) Pods
}

// Report is the result of one Observe.
type Report struct {
	// Ports has those that have been called, or have open connections or outliers. Of reads it.
	Ports map[federation.ServicePort]Analysis
	// History has the last half hour of those ports, the oldest point first. Windows without a try have no point.
	History map[federation.ServicePort][]explain.SplitPoint
	Drills  []explain.RunningDrill
	// Uncalled is the analysis of the other ports.
	Uncalled Analysis
	// ForOwners replaces entries of Ports for the owners of their namespaces. ForOwner reads it.
	ForOwners map[federation.ServicePort]Analysis
	// Pairs are those that have had a call in the last half hour.
	Pairs map[federation.CallPair]table.PairCalls `json:"-"`
	// Removed is for the State of each port of a service.
	Removed map[federation.ServiceName]RemovedPort `json:"-"`
	// Policies and Unexported are for the State of each port. The caller of Observe sets them.
	Policies   Policies                                          `json:"-"`
	Unexported map[federation.ServicePort]federation.ClusterName `json:"-"`
}

// ForOwner is Of without what the owner of the port's namespace may not learn.
func (r *Report) ForOwner(port federation.ServicePort) Analysis {
	if d, differs := r.ForOwners[port]; differs {
		return d
	}
	return r.Of(port)
}

// Of returns the analysis of an imported port.
func (r *Report) Of(port federation.ServicePort) Analysis {
	if d, called := r.Ports[port]; called {
		return d
	}
	return r.Uncalled
}

// Tracker remembers what is usual. The zero value has seen nothing.
type Tracker struct {
	ports   map[federation.ServicePort]*port
	targets int
	links   map[federation.ClusterName]*link
	drills  map[string]*drillState
	pairs   map[federation.CallPair]*pair
	removed map[federation.ServicePort]removal
	// onHost is when each service was last in Input.OnHostNetwork.
	onHost map[federation.ServiceName]time.Duration
}

// port is the past of one imported port.
type port struct {
	targets  map[federation.ClusterName]*baseline
	statuses statusBaseline
	// called is when it last had a call.
	called  time.Duration
	history []explain.SplitPoint
	// verdict is the latest one that has blamed a dependency.
	verdict *verdict
}

// Observe judges the present window, and then learns from it.
func (t *Tracker) Observe(in *Input) *Report {
	if t.ports == nil {
		t.ports, t.links, t.drills = map[federation.ServicePort]*port{}, map[federation.ClusterName]*link{}, map[string]*drillState{}
		t.pairs, t.onHost = map[federation.CallPair]*pair{}, map[federation.ServiceName]time.Duration{}
		t.removed = map[federation.ServicePort]removal{}
	}
	t.observeLinks(in)
	shared, calls := newSurvey(t, in), newChains(t, in)
	out := &Report{Drills: t.observeDrills(in), Uncalled: shared.uncalled(0)}
	for name := range in.Requests {
		t.remember(name, in)
	}
	for at, failures := range shared.degraded { // calls that never end are in no count
		if failures.open > 0 {
			t.remember(at.port, in)
		}
	}
	out.Ports, out.History = make(map[federation.ServicePort]Analysis, len(t.ports)), make(map[federation.ServicePort][]explain.SplitPoint, len(t.ports))
	for name, p := range t.ports {
		d, imported := in.Decisions[name]
		if !imported {
			t.noteRemoved(name, p.called, in)
		}
		if !imported || in.Now-p.called > forgetAfter {
			t.targets -= len(p.targets)
			delete(t.ports, name)
			continue
		}
		if p.called < in.Now {
			out.Ports[name] = shared.uncalled(in.Now - p.called + table.UseWindow)
		} else {
			out.Ports[name] = t.diagnose(&examination{survey: shared, port: p, decision: &d, requests: in.Requests[name]}, calls)
		}
		out.History[name] = p.history
	}
	out.Removed = t.removedPorts(in)
	for name := range shared.pools {
		t.diagnoseUncalled(shared, name, out)
	}
	for name := range shared.ownOutliers {
		if _, done := shared.pools[name]; !done {
			t.diagnoseUncalled(shared, name, out)
		}
	}
	out.ForOwners, out.Pairs = map[federation.ServicePort]Analysis{}, make(map[federation.CallPair]table.PairCalls, len(t.pairs))
	for name, p := range t.pairs {
		if _, imported := in.Decisions[name.Port]; imported || p.seen == in.Now {
			out.Pairs[name] = p.PairCalls
		}
	}
	calls.follow(out)
	return out
}

func (t *Tracker) remember(name federation.ServicePort, in *Input) {
	if t.ports[name] == nil {
		t.ports[name] = &port{targets: map[federation.ClusterName]*baseline{}}
	}
	t.ports[name].called = in.Now
}

// diagnose judges a port that has had calls.
func (t *Tracker) diagnose(e *examination, calls *chains) Analysis {
	e.examine()
	d, felt := e.analysis(), e.symptoms()
	d.Share = e.share(&d)
	var all table.Split
	for _, cluster := range slices.Sorted(maps.Keys(e.requests)) {
		s := e.requests[cluster].Split
		if all.Add(&s); s.Gateways.Total() > 0 {
			d.Splits = append(d.Splits, e.split(cluster))
			t.learn(e, cluster, &s)
		}
	}
	e.port.record(&all, e.in.Wall)
	maps.DeleteFunc(e.port.targets, func(_ federation.ClusterName, b *baseline) bool {
		idle := e.in.Now-b.last > forgetAfter
		if idle {
			t.targets--
		}
		return idle
	})
	calls.add(e, d, felt)
	return d
}

// diagnoseUncalled is for a port that has open connections or outliers. They are evidence even if no call has ended.
func (t *Tracker) diagnoseUncalled(s *survey, name federation.ServicePort, out *Report) {
	decision, imported := s.in.Decisions[name]
	e := &examination{survey: s, port: cmp.Or(t.ports[name], &port{}), decision: &decision}
	if !imported || e.port.called == s.in.Now {
		return
	}
	if s.pools[name].Busy > 0 {
		for i := range decision.Candidates {
			if c := &decision.Candidates[i]; c.Share > 0 {
				e.findSlowLink(c.Cluster)
			}
		}
	}
	if e.findOutliers(s.in.Self); len(e.findings) > 0 {
		out.Ports[name] = e.analysis()
	} else {
		out.Ports[name] = e.withPool(out.Of(name))
	}
}

func (t *Tracker) learn(e *examination, cluster federation.ClusterName, s *table.Split) {
	b, now := e.port.targets[cluster], e.in.Now
	if b == nil && t.targets >= maxTargets {
		return
	}
	if b == nil {
		b = &baseline{first: now, learned: now}
		e.port.targets[cluster], t.targets = b, t.targets+1
	}
	b.learned += max(0, now-max(b.last, b.first)-Interval) // a change does not age while nobody calls
	b.last = now
	if pod := timesOf(&s.Pod); e.interrupts(cluster) {
		b.minute.interrupt(now)
	} else if podKnown(s) {
		defer b.minute.turn(&pod, now) // after a young baseline has started it anew
	}
	switch {
	case !e.disturbed(cluster):
		b.learn(s, e.link(cluster), now)
	case now-b.learned >= newUsual:
		*b = baseline{first: now, last: now}
		b.learn(s, e.link(cluster), now)
	}
}

// record adds a point to the history, if a window has passed. Readers may hold the slice, so it only grows at its end.
func (p *port) record(s *table.Split, wall time.Time) {
	const window = int64(table.UseWindow / time.Second)
	now := wall.Unix()
	if n := len(p.history); s.Gateways.Total() == 0 || n > 0 && now/window == p.history[n-1].Unix/window {
		return
	}
	median := func(t *table.Times) float32 { return float32(explain.Millis(new(timesOf(t)).median(0))) }
	point := explain.SplitPoint{Unix: now, GatewaysMS: median(&s.Gateways), LinkMS: median(&s.Link)}
	if podKnown(s) {
		point.PodMS = median(&s.Pod)
	}
	for len(p.history) >= historyPoints || len(p.history) > 0 && now-p.history[0].Unix > historyPoints*window {
		p.history = p.history[1:]
	}
	p.history = append(p.history, point)
}

// podKnown says whether gateways have measured most of the pods' times.
func podKnown(s *table.Split) bool { return 2*(s.Untold+s.Unanswered) < s.Pod.Total() }

// Unexported has, for each port, a cluster that has had tries in the last half hour and no longer exports it.
func (t *Tracker) Unexported(in *Input) map[federation.ServicePort]federation.ClusterName {
	out := map[federation.ServicePort]federation.ClusterName{}
	for name, p := range t.ports {
		candidates := in.Decisions[name].Candidates
		for cluster, b := range p.targets {
			exports := func(c routing.Candidate) bool { return c.Cluster == cluster }
			if cluster != "" && in.Now-b.last <= newUsual && !slices.ContainsFunc(candidates, exports) {
				out[name] = max(out[name], cluster)
			}
		}
	}
	return out
}

func (t *Tracker) observeLinks(in *Input) {
	paths := map[federation.ClusterName][]*table.PathReport{}
	for _, g := range in.Gateways {
		for i := range g.Paths {
			if p := &g.Paths[i]; p.State == table.PathUp && p.RTT > 0 {
				paths[p.Cluster] = append(paths[p.Cluster], p)
			} else if l := t.links[p.Cluster]; l != nil && p.State == table.PathDown {
				l.downAt = in.Now
			}
		}
	}
	for name := range paths {
		if t.links[name] == nil {
			t.links[name] = &link{learned: in.Now}
		}
	}
	for name, l := range t.links {
		if _, member := in.Members[name]; !member {
			delete(t.links, name)
		}
		l.observe(paths[name], in.Now)
	}
}

// observeDrills returns the runs that are under way, by name.
func (t *Tracker) observeDrills(in *Input) (running []explain.RunningDrill) {
	maps.DeleteFunc(t.drills, func(name string, d *drillState) bool {
		active := in.DrillRuns[name].Phase.Active()
		if !active {
			d.EndsAt = time.Time{}
		}
		return active && in.DrillRuns[name].Run != d.run || !active && in.Now-d.injected > trialsWithin
	})
	for _, name := range slices.Sorted(maps.Keys(in.DrillRuns)) {
		if run := in.DrillRuns[name]; run.Phase.Active() {
			running = append(running, t.observeDrill(name, &run, in))
		}
	}
	return running
}

func (t *Tracker) observeDrill(name string, run *federation.DrillRun, in *Input) explain.RunningDrill {
	d, began := t.drills[name], in.Wall
	if d == nil { // only a new leader meets a run that is past its baseline
		d, began = &drillState{run: run.Run, spec: run.DrillSpec}, run.Began
		d.Name, d.Fault = name, faultText(&run.DrillSpec)
		t.drills[name] = d
	}
	d.Phase, d.Links = string(run.Phase), nil
	if run.Phase != federation.DrillInjected {
		d.EndsAt = time.Time{}
		return d.RunningDrill
	}
	if d.injected = in.Now; d.EndsAt.IsZero() {
		d.EndsAt = began.Add(run.DrillSpec.Duration).UTC()
	}
	for _, peer := range slices.Sorted(maps.Keys(in.Members)) {
		if spec := &d.spec; !spec.AtPods() && !spec.Target.ByService() && drill.Broken(spec.Target, in.Members[in.Self], in.Members[peer]) {
			d.Links = append(d.Links, string(peer))
		}
	}
	return d.RunningDrill
}

// faultText is such as "the fault Delay (150ms) into region us-east".
func faultText(s *federation.DrillSpec) string {
	text := "the fault " + string(s.Fault.Kind)
	if s.Fault.Delay > 0 {
		text += fmt.Sprintf(" (%s)", s.Fault.Delay)
	}
	return text + " into " + targetText(&s.Target)
}

func targetText(t *federation.DrillTarget) string {
	place := cmp.Or(string(t.Cluster), "region "+string(t.Region))
	switch {
	case t.From != "":
		return fmt.Sprintf("the link from %s to %s", t.From, t.To)
	case t.ControlPlane != "":
		return fmt.Sprintf("the %s of %s", t.ControlPlane, place)
	case t.Service != federation.ServiceName{}:
		return fmt.Sprintf("%s in %s", t.Service, place)
	case t.Zone != "":
		return fmt.Sprintf("zone %s of %s", t.Zone, place)
	case t.Gateway != "":
		return fmt.Sprintf("gateway %s of %s", t.Gateway, place)
	}
	return place
}
