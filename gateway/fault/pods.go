package fault

import (
	"cmp"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// AtPod is a fault that the ingress puts between other clusters' calls and this cluster's pods.
type AtPod struct {
	federation.Fault
	// Drill is the drill's name.
	Drill string
	// Over is closed when the fault has ended.
	Over <-chan struct{}

	run  *run // only for its identity
	cuts []federation.Cut
	end  func()
}

// Wait draws the time by which the fault delays one answer. It is 0 once the fault has ended.
func (f *AtPod) Wait() time.Duration {
	select {
	case <-f.Over:
		return 0
	default:
		return drawDelay(f.Fault)
	}
}

// PodFault returns the fault that a cluster's next call to a service meets, or nil. It takes no lock.
func (i *Injector) PodFault(caller federation.ClusterName, service federation.ServiceName) *AtPod {
	all := i.atPods.Load()
	if all == nil {
		return nil
	}
	covers := func(c federation.Cut) bool {
		return c.Cluster == caller && (c.Service == federation.ServiceName{} || c.Service == service)
	}
	for _, f := range *all {
		if slices.ContainsFunc(f.cuts, covers) && (f.Kind == federation.FaultDelay || rand.N(1000) < int(f.Part)) {
			return f
		}
	}
	return nil
}

// injectsAtPods says whether this gateway has a fault at its pods to keep in force.
func (r *run) injectsAtPods() bool {
	return r.AtPods && !r.Measure && r.broken() && (r.Fault.Kind.Brownout() || r.Fault.Kind == federation.FaultDelay)
}

// updatePodFaults publishes the faults at pods that are in force, and ends the others. The caller holds the lock.
func (i *Injector) updatePodFaults() {
	var old, next []*AtPod
	if all := i.atPods.Load(); all != nil {
		old = *all
	}
	for _, r := range i.book.runs {
		if !r.injectsAtPods() {
			continue
		}
		if n := slices.IndexFunc(old, func(f *AtPod) bool { return f.run == r }); n >= 0 {
			next = append(next, old[n])
			continue
		}
		over := make(chan struct{})
		next = append(next, &AtPod{Fault: r.Fault, Drill: r.Drill, Over: over, run: r, cuts: r.Cuts, end: func() { close(over) }})
	}
	if slices.Equal(old, next) {
		return
	}
	i.atPods.Store(&next)
	for _, f := range old { // only now: a request that hung is sent again at once
		if !slices.Contains(next, f) {
			f.end()
		}
	}
}

// phases are those of a run, by the index that run.phase gives.
func phases() [3]federation.DrillPhase {
	return [...]federation.DrillPhase{federation.DrillBaseline, federation.DrillInjected, federation.DrillRestoring}
}

// markAnswers notes the totals if a phase has begun. The caller holds the lock.
func (i *Injector) markAnswers(r *run, m *meter) {
	for a := &m.answers; i.deps.Answers != nil && len(a.marks) <= r.phase(); {
		mark, earlier := i.deps.Answers(m.port)
		if len(a.marks) == 0 {
			mark = earlier
		}
		a.marks = append(a.marks, mark)
	}
}

// answers lists what the busiest clusters have answered in each phase. The caller holds the lock.
func (i *Injector) answers(r *run, m *meter) (out []federation.DrillAnswers) {
	a := &m.answers
	if len(a.marks) == 0 {
		return nil
	}
	now, _ := i.deps.Answers(m.port)
	marks := append(slices.Clip(a.marks), now)
	calls := func(c federation.ClusterName) uint32 { return now[c].Since(marks[0][c]).Counts.Total() }
	clusters := append(slices.Collect(maps.Keys(now)), a.hung...)
	slices.SortFunc(clusters, func(a, b federation.ClusterName) int {
		return cmp.Or(cmp.Compare(calls(b), calls(a)), cmp.Compare(a, b))
	})
	for _, c := range slices.Compact(clusters) {
		for n := range a.marks {
			got, hung := marks[n+1][c].Since(marks[n][c]), n == 1 && slices.Contains(a.hung, c)
			restarted := slices.Max(got.Counts[:]) > math.MaxInt32 // the import was made anew, and so were its totals
			if c != "" && !restarted && (got.Counts.Total() > 0 || hung) {
				out = append(out, federation.DrillAnswers{Cluster: c, Phase: phases()[n], Standby: r.standsBy(c), Counts: got.Counts, Writes: got.Writes,
					Late: got.Late, Hung: hung, P50: got.Quantile(0.5), P99: got.Quantile(0.99)})
			}
		}
	}
	return out[:min(len(out), federation.MaxDrillAnswers)]
}
