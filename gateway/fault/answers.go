package fault

import (
	"cmp"
	"maps"
	"math"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/table"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
)

// phases are those of a run, by the index that run.phase gives.
func phases() [3]federation.DrillPhase {
	return [...]federation.DrillPhase{federation.DrillBaseline, federation.DrillInjected, federation.DrillRestoring}
}

// phase is 0 before the fault, 1 during it, and 2 afterwards.
func (r *run) phase() int {
	switch {
	case r.began == 0:
		return 0
	case r.broken():
		return 1
	}
	return 2
}

// standsBy says whether a cluster is to serve during the fault.
func (r *run) standsBy(c federation.ClusterName) bool {
	return r.Fault.Kind == "" || !slices.ContainsFunc(r.Cuts, func(cut federation.Cut) bool { return cut.Cluster == c && cut.Gateway == "" })
}

// answerMeter splits what a port's real callers get by the phases of a run.
type answerMeter struct {
	// marks are the gateway's totals at the start of each phase so far.
	marks []map[federation.ClusterName]telemetry.AnswerTotals
	// hung are the clusters that have left most calls waiting during the fault. Such calls are in no total until they end.
	hung []federation.ClusterName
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

func (a *answerMeter) lookHung(port federation.ServicePort, all []table.DegradedTarget) {
	for _, d := range all {
		if d.Port == port && d.Symptom == federation.SymptomSlow && d.Limit >= checkTimeout && d.Needs == "" && d.Here >= 500 && !slices.Contains(a.hung, d.Cluster) {
			a.hung = append(a.hung, d.Cluster)
		}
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
