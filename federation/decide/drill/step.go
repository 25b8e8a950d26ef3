package drill

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/destination"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// Inputs are what a coordinator knows: of one revision of the store, but for the last
// four.
type Inputs struct {
	// Self is the coordinator's cluster.
	Self federation.ClusterName
	// Drills are those that this cluster lets others ask for; Standing are all that there are.
	// A run is remembered as long as its name is there at all: who forgot it would run it again.
	Drills   []federation.Drill
	Standing []federation.Drill
	Runs     map[string]federation.DrillRun
	Members  map[federation.ClusterName]federation.Member
	Presence map[federation.ClusterName]federation.Presence
	// Verdicts are this cluster's.
	Verdicts map[federation.ClusterName]federation.Verdict
	// World is what this cluster last routed by; the pre-flight reads it, and how full
	// clusters are. Needed while Pending.
	World routing.Fleet
	// Wall is the time of day, for quiet hours and for people.
	Wall time.Time
}

// Pending says whether a run is under way or may begin: only then World is looked at.
func (in Inputs) Pending() bool {
	for name, requests := range byName(in) {
		last := in.Runs[name]
		if _, begins := wanted(requests, last); begins || last.Phase.Active() {
			return true
		}
	}
	return false
}

// Decision is what the coordinator has to write. What did not reach the store is decided
// again.
type Decision struct {
	Put    []federation.DrillRun
	Delete []string // runs that nobody asks for any more
	// Resign: a drill would cut this coordinator off from the policy store. Another cluster
	// is to lead it. Nothing else is to be written then, and the State is for the case that
	// this cluster is elected again.
	Resign bool
}

// State is what a coordinator remembers between two steps; the zero value is a new one's.
type State struct {
	runs map[string]watch
	// left are the runs, by their drills' names, for which it has given up its office. One that
	// it finds still wanted then has no other coordinator.
	left map[string]string
	// cut are the targets of runs that were ended early, by their drills' names: they need a while
	// to come back.
	cut map[string]recovery
}

// recovery is what a drill broke, and until when it is no wonder that it is not back.
type recovery struct {
	target federation.DrillTarget
	until  time.Duration
}

// watch is one run that this coordinator has begun. It is kept until the store shows the end.
type watch struct {
	run string
	// since is when each phase was last decided: it counts once the store shows that phase.
	since    map[federation.DrillPhase]time.Duration
	readings map[reader]federation.DrillReading
	scopes   map[federation.ClusterName]int  // how many ports each cluster has said that it has to measure
	present  map[federation.ClusterName]bool // when it began
	known    destination.Evidence            // when it began
	served   map[federation.ServicePort]bool // had a home beside what drills break
	// summaries are those of the clusters whose readings are only their worst.
	summaries summaries
	// mark are the readings of a window ago at least, when it was marked.
	mark   map[reader]federation.DrillReading
	marked time.Duration
	// failed are the connections that have failed before the fault, failedAt is when their number
	// last changed.
	failed   uint64
	failedAt time.Duration
}

// reader is who measures what.
type reader struct {
	cluster federation.ClusterName
	service federation.ServicePort
}

// Every is how often Step is called while a run is under way: each time is a sign of life.
const Every = time.Second

// Step is the coordinator's next step. now is its monotonic clock, from any zero; prev is
// what the step before returned. The driver calls it in one goroutine, from when it has
// won the election until it has lost it, every Every and at each change of the inputs.
func Step(in Inputs, now time.Duration, prev State) (Decision, State) {
	d, next := Decision{}, State{runs: map[string]watch{}, left: map[string]string{}, cut: maps.Clone(prev.cut)}
	maps.DeleteFunc(next.cut, func(_ string, r recovery) bool { return now >= r.until })
	asked := byName(in)
	for _, name := range slices.Sorted(maps.Keys(asked)) {
		r, known := in.Runs[name]
		c := change{in: in, now: now, requests: asked[name], run: r, known: known, watch: prev.runs[name], begun: d.Put, cut: next.cut}
		if due, begins := wanted(asked[name], r); begins && cutsOff(in, due.DrillSpec) {
			if c.alone = prev.left[name] == due.Run; !c.alone && (underWay(in.Runs) || len(prev.runs) > 0) {
				continue // what is under way would be lost with its coordinator: it waits
			}
			next.left[name] = due.Run
			d.Resign = d.Resign || !c.alone
		}
		put, w := c.step()
		if w != nil {
			next.runs[name] = *w
		}
		if put != nil {
			put.Name, put.Coordinator, put.Revision = name, in.Self, 0
			d.Put = append(d.Put, Proven(*put))
			next.broke(r, put.Phase, now)
		}
	}
	if d.Resign {
		return Decision{Resign: true}, State{left: next.left}
	}
	for _, name := range slices.Sorted(maps.Keys(in.Runs)) {
		r, named := in.Runs[name], func(d federation.Drill) bool { return d.Name == name }
		if len(asked[name]) > 0 {
			continue
		}
		if r.Phase.Active() {
			r.Phase, r.Reason, r.Message = federation.DrillAborted, ReasonForbidden, "no cluster that may author drills requests it any more"
			r.Coordinator, r.Revision = in.Self, 0
			d.Put = append(d.Put, r)
			next.broke(in.Runs[name], r.Phase, now)
		}
		if !slices.ContainsFunc(in.Standing, named) {
			d.Delete = append(d.Delete, name)
		}
	}
	return d, next
}

// broke remembers what a run has broken that ends early.
func (s *State) broke(r federation.DrillRun, now federation.DrillPhase, at time.Duration) {
	if now != federation.DrillAborted || r.Phase != federation.DrillInjected && r.Phase != federation.DrillRestoring {
		return
	}
	if s.cut == nil {
		s.cut = map[string]recovery{}
	}
	s.cut[r.Name] = recovery{r.DrillSpec.Target, at + returning}
}

// wanted is the first request for a run that has not been, among those that ask for what the
// ruling one does; there is none while a run is under way.
func wanted(requests []federation.Drill, last federation.DrillRun) (federation.Drill, bool) {
	for _, d := range requests {
		ended := slices.ContainsFunc(requests, func(o federation.Drill) bool { return o.Abort == d.Run || o.Ended == d.Run })
		if !last.Phase.Active() && !ended && !Done(d, last) && d.DrillSpec.SameAs(requests[0].DrillSpec) {
			return d, true
		}
	}
	return federation.Drill{}, false
}

// Done says whether the run that a request names has been, if not as the last one: the
// request has only stood there since. What ran for a person's word, which a run's name may end
// with, was that run too. The last run's owner may ask for an earlier one again, by another word
// or spec.
func Done(d federation.Drill, last federation.DrillRun) bool {
	if been(d, last.Run) || d.Ended == d.Run {
		return true
	}
	return d.Origin != last.Owner && slices.ContainsFunc(last.History, func(h federation.DrillResult) bool { return been(d, h.Run) })
}

// been says whether a run is the one that a request names.
func been(d federation.Drill, run string) bool {
	return run == d.Run || strings.HasPrefix(run, d.Run+"-")
}

func underWay(runs map[string]federation.DrillRun) bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(runs)), func(r federation.DrillRun) bool { return r.Phase.Active() })
}

// cutsOff says whether a drill takes its office from the coordinator, and whether there is
// another cluster that could lead it. Without the policy store nobody coordinates, and without
// an API server another operator of the cluster leads within seconds.
func cutsOff(in Inputs, s federation.DrillSpec) bool {
	others := slices.ContainsFunc(slices.Collect(maps.Keys(in.Presence)), func(c federation.ClusterName) bool { return !s.Target.Hits(in.Members[c]) })
	needs := s.Target.ControlPlane == federation.PartPolicyStore || s.Target.ControlPlane == federation.PartAPIServer
	return needs && s.Target.Hits(in.Members[in.Self]) && others && !s.DryRun
}

// byName are the requests of members, the ruling one of each name first: that of the last
// run's owner if it still asks, else the one that has stood unchanged for longest.
func byName(in Inputs) map[string][]federation.Drill {
	out := map[string][]federation.Drill{}
	for _, d := range in.Drills {
		if _, member := in.Members[d.Origin]; member {
			out[d.Name] = append(out[d.Name], d)
		}
	}
	for name, all := range out {
		Sort(all, in.Runs[name].Owner)
	}
	return out
}

// Sort puts the request that rules first.
func Sort(all []federation.Drill, owner federation.ClusterName) {
	later := func(d federation.Drill) int {
		if d.Origin == owner {
			return 0
		}
		return 1
	}
	slices.SortFunc(all, func(a, b federation.Drill) int {
		return cmp.Or(cmp.Compare(later(a), later(b)), cmp.Compare(a.Revision, b.Revision), cmp.Compare(a.Origin, b.Origin))
	})
}
