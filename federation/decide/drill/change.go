package drill

import (
	"fmt"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/destination"
)

// The reasons for which a run is ended early, and those of its phases.
const (
	ReasonCoordinatorLost = "CoordinatorLost"
	ReasonRealFault       = "RealFault"
	ReasonErrorBudget     = "ErrorBudget"
	ReasonBudget          = "BudgetBurns"
	ReasonByAuthor        = "AbortedByAuthor"
	ReasonChanged         = "SpecChanged"
	ReasonForbidden       = "Forbidden"
	ReasonInjected        = "FaultInjected"
	ReasonRestoring       = "FaultEnded"
)

const (
	// baseline is how long connections are measured before the fault, and baselineMax how
	// long a gateway is waited for.
	baseline    = 3 * time.Second
	baselineMax = 15 * time.Second
	// calm is how long after a failed connection nothing is broken. Clusters tell how many have
	// failed every 3 s.
	calm = 5 * time.Second
	// window is over which connections of the measurement are judged while the fault is there, and
	// enough how many it takes.
	window, enough = 10 * time.Second, 20
	// restoring bounds how long the way back of traffic is watched, beside the time that a policy
	// gives it, which counts up to patience. returning bounds that of what has failed:
	// whoever falls twice is not believed for half a minute (federation/decide/liveness).
	restoring = 20 * time.Second
	patience  = 2 * time.Minute
	returning = 45 * time.Second
)

// change is one drill in one step.
type change struct {
	in       Inputs
	now      time.Duration
	requests []federation.Drill // at least one, the ruling one first
	run      federation.DrillRun
	known    bool // there is a run
	watch    watch
	begun    []federation.DrillRun // others that begin in this step
	cut      map[string]recovery   // see State
	// alone: the run would take the policy store or the API server from the only cluster that can coordinate it.
	alone bool
}

// step gives what to write (nil: nothing) and what to remember (nil: nothing).
func (c change) step() (*federation.DrillRun, *watch) {
	if c.known && c.run.Phase.Active() {
		r, w := c.advance()
		if w != nil {
			all, dead := sorted(w.readings), struck(r.DrillSpec, c.in.Members)
			r.Total, r.Readings = total(*r, dead, all, w.summaries), kept(r.DrillSpec, dead, all, room(r.Phase))
			if !r.Phase.Active() {
				seen := c.coverage(*w)
				r.Proofs, r.Findings = c.proofs(*r, all, seen), c.findings(*r, all, seen)
			}
		}
		return r, w
	}
	if d, begins := wanted(c.requests, c.run); begins && !c.waits(d.DrillSpec) {
		return c.begin(d)
	}
	return nil, nil
}

// waits says whether a run begins only after the others, because it or one of them only sends checks. Those take seconds,
// and a standby of theirs may be another drill's target.
func (c change) waits(s federation.DrillSpec) bool {
	return slices.ContainsFunc(c.others(), func(r federation.DrillRun) bool { return s.ChecksOnly || r.DrillSpec.ChecksOnly })
}

// begin starts the run that is asked for, or says why not.
func (c change) begin(d federation.Drill) (*federation.DrillRun, *watch) {
	r := federation.DrillRun{
		Run: d.Run, Owner: d.Origin, DrillSpec: d.DrillSpec, Began: c.in.Wall.UTC().Truncate(time.Second), Beat: c.run.Beat + 1,
		History: c.history(), Proofs: c.run.Proofs, Findings: c.run.Findings,
	}
	f := c.against(d.DrillSpec)
	switch {
	case f.Reason != "":
		r.Phase, r.Reason, r.Message = federation.DrillRefused, f.Reason, f.Message
	case d.DrillSpec.DryRun && !d.DrillSpec.ChecksOnly:
		r.Phase, r.Reason, r.Message = federation.DrillSimulated, ReasonWouldPass, "the pre-flight checks have passed"
	default:
		r.Phase, r.Reason, r.Message = federation.DrillBaseline, ReasonBeginsAfter, Unit(d.DrillSpec)+" are measured before the fault"
		if d.DrillSpec.ChecksOnly {
			r.Message = "the standbys are checked"
		}
		known := destination.Gather(c.in.Members, c.in.Presence, c.in.Runs)
		return &r, &watch{run: d.Run, since: map[federation.DrillPhase]time.Duration{r.Phase: c.now}, present: presentNow(c.in), known: known}
	}
	return &r, nil
}

func presentNow(in Inputs) map[federation.ClusterName]bool {
	out := map[federation.ClusterName]bool{}
	for name := range in.Presence {
		out[name] = true
	}
	return out
}

// history is that of the last run with its end. Of too many the oldest goes that nobody asks
// for: who still does would get it again.
func (c change) history() []federation.DrillResult {
	if !c.known {
		return nil
	}
	all := append([]federation.DrillResult{Total(c.run).DrillResult}, c.run.History...)
	for n := len(all) - 1; n >= 0 && len(all) > federation.MaxDrillHistory; n-- {
		if !slices.ContainsFunc(c.requests, func(d federation.Drill) bool { return been(d, all[n].Run) }) {
			all = slices.Delete(all, n, n+1)
		}
	}
	return all[:min(len(all), federation.MaxDrillHistory)]
}

// against is what speaks against a run now.
func (c change) against(s federation.DrillSpec) Finding {
	if f := Unknown(s, c.in.Members, c.in.World.Inputs.Exports); f.Reason != "" || s.ChecksOnly {
		return f
	}
	if s.Duration > federation.MaxDrill || s.Duration <= 0 {
		return Finding{ReasonTooLong, fmt.Sprintf("a fault may last %s at most, not %s", federation.MaxDrill, s.Duration)}
	}
	if s.Target.ControlPlane == federation.PartPolicyStore && s.Duration > federation.MaxStoreDrill {
		return Finding{ReasonTooLong, fmt.Sprintf("operators may lose the policy store for %s at most, not %s: the drill cannot be aborted while they have no store", federation.MaxStoreDrill, s.Duration)}
	}
	if c.alone {
		return Finding{ReasonNoCoordinator, fmt.Sprintf("it would take the %s from %s, which coordinates the drill, and no other cluster has taken over: allow a second cluster to coordinate", s.Target.ControlPlane, c.in.Self)}
	}
	if text := c.unavailable(s); text != "" {
		return Finding{ReasonFaultUnavailable, text}
	}
	if f := c.overlaps(s); f.Reason != "" {
		return f
	}
	minute := c.in.Wall.UTC().Hour()*60 + c.in.Wall.UTC().Minute()
	if slices.ContainsFunc(s.Guards.Quiet, func(q federation.QuietHours) bool { return q.Has(minute) }) {
		return Finding{ReasonQuietHours, fmt.Sprintf("it is %s UTC, which is within guards.quietHours", c.in.Wall.UTC().Format("15:04"))}
	}
	if f := c.tooWide(s); f.Reason != "" {
		return f
	}
	if name, text := c.recovering(); text != "" {
		return Finding{ReasonOverlaps, fmt.Sprintf("the target of the drill %s has not recovered yet: run this one again afterwards (%s)", name, text)}
	}
	if text := c.realFault(); text != "" {
		return Finding{ReasonRealFault, text}
	}
	if text := c.burning(s.Target); text != "" {
		return Finding{ReasonBudget, text}
	}
	var beside []federation.DrillSpec
	for _, r := range c.others() {
		beside = append(beside, r.DrillSpec)
	}
	if f := Preflight(c.in.World, s, beside...); f.Reason != "" && !s.Force {
		f.Message += "; set spec.force to run it anyway"
		return f
	}
	return Finding{}
}

// advance goes on with a run that is under way.
func (c change) advance() (*federation.DrillRun, *watch) {
	r, w := c.run, c.watch
	if w.run != r.Run {
		return c.end(r, ReasonCoordinatorLost, fmt.Sprintf("its coordinator in %s was lost; the fault ended by itself within %s", r.Coordinator, federation.FaultTTL)), nil
	}
	w = c.measure(w)
	if r.Phase == federation.DrillInjected && r.DrillSpec.AtPods() && !measured(c.watch.readings) {
		// Readings of requests trail the fault by seconds. A window from the injection on would have only its worst part.
		w.marked = c.now
	}
	c.watch = w
	r.Loads, r.Means = c.loads(w), c.means()
	r.Beat++
	if put := c.guard(r); put != nil {
		return put, &w
	}
	if c.now-w.marked >= max(window, (enough+2)*w.summaries.interval()) { // rare probes take longer to be enough
		w.mark, w.marked = w.readings, c.now
	}
	lasted := c.now - w.since[r.Phase]
	switch r.Phase {
	case federation.DrillBaseline:
		return c.ready(r, w, lasted)
	case federation.DrillInjected:
		if lasted >= r.DrillSpec.Duration {
			r.Phase, r.Reason, r.Message = federation.DrillRestoring, ReasonRestoring, "the fault is over; traffic goes back"
			w = w.enter(r.Phase, c.now)
		}
	default:
		away := c.away(r.DrillSpec.Target, w.present)
		switch {
		case away == "" && (lasted >= c.homeward(w) || lasted >= baseline && w.restored()):
			all := sorted(w.readings)
			r.Phase, r.Reason, r.Message = judge(r.DrillSpec, struck(r.DrillSpec, c.in.Members), all, w.summaries)
			r.Message += c.blindSpots(all) + w.summaries.note()
			if why := unattested(r); why != "" && r.Phase == federation.DrillPassed {
				r.Phase, r.Reason, r.Message = federation.DrillFailed, ReasonNotMeasured, why
			}
			r = c.coverage(w).qualify(r)
		case away != "" && lasted >= returning:
			r.Phase, r.Reason, r.Message = federation.DrillFailed, ReasonNotBack, fmt.Sprintf("%s after the fault's end %s", returning, away)
		}
	}
	return &r, &w
}

// ready begins the fault once connections have been measured without it, and none fails any
// more: a machine may have stood still for a moment.
func (c change) ready(r federation.DrillRun, w watch, lasted time.Duration) (*federation.DrillRun, *watch) {
	if text := w.tooManyPorts(); text != "" {
		return c.refuse(r, ReasonNotMeasured, text), &w
	}
	all := sorted(w.readings)
	worst, failed := federation.DrillReading{}, uint64(w.summaries.sum(all).Failed)
	for _, one := range all {
		if one.Failed > worst.Failed {
			worst = one
		}
	}
	if failed != w.failed {
		w.failed, w.failedAt = failed, c.now
	}
	whole := failed == 0 || c.now-w.failedAt >= calm
	s, timeout := r.DrillSpec, baselineMax+w.summaries.checkTime()
	heard := lasted >= baseline+w.summaries.interval() && c.heard(w) && !checking(w.readings) && w.summaries.checkTime() == 0
	switch flaw := standbyFlaw(all, minRise, clearly); {
	case flaw != "" && (!s.Force || s.ChecksOnly):
		r.Phase, r.Reason, r.Message = federation.DrillFailed, ReasonStandbyFails, flaw+"; no fault was injected"
		return &r, &w
	case s.ChecksOnly && (heard || lasted >= timeout):
		r.Phase, r.Reason, r.Message = judgeChecks(s, all)
		r.Message += w.summaries.note()
		r = c.coverage(w).qualify(r)
		return &r, &w
	case whole && heard:
	case lasted < timeout:
		return &r, &w
	case !whole:
		return c.refuse(r, ReasonUnhealthy, fmt.Sprintf("%s from %s to %s fail already, without any fault", Unit(r.DrillSpec), worst.Client, worst.Service)), &w
	case len(w.readings) == 0 && len(c.coverage(w).silent()) > 0:
		return c.refuse(r, ReasonNotMeasured, c.coverage(w).gaps()), &w
	case len(w.readings) == 0:
		return c.refuse(r, ReasonNotMeasured, "no cluster outside the target imports a service that the target serves: there is nothing to measure"), &w
	}
	r.Phase, r.Reason, r.Message = federation.DrillInjected, ReasonInjected, fmt.Sprintf("the fault lasts %s", r.DrillSpec.Duration)
	w = w.enter(r.Phase, c.now)
	w.mark, w.marked = nil, c.now
	return &r, &w
}

// heard says whether every cluster that should measure has.
func (c change) heard(w watch) bool { return len(w.readings) > 0 && len(c.coverage(w).silent()) == 0 }

func (c change) end(r federation.DrillRun, reason, message string) *federation.DrillRun {
	r.Phase, r.Reason, r.Message = federation.DrillAborted, reason, message
	return &r
}

func (c change) refuse(r federation.DrillRun, reason, message string) *federation.DrillRun {
	r.Phase, r.Reason, r.Message = federation.DrillRefused, reason, message
	return &r
}
