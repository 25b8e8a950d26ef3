package fault

import (
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
)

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

func (a *answerMeter) lookHung(port federation.ServicePort, all []table.DegradedTarget) {
	for _, d := range all {
		if d.Port == port && d.Symptom == federation.SymptomSlow && d.Limit >= checkTimeout && d.Needs == "" && d.Here >= 500 && !slices.Contains(a.hung, d.Cluster) {
			a.hung = append(a.hung, d.Cluster)
		}
	}
}
