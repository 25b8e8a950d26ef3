package diagnosis

import (
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/table"
)

// share is Diagnosis.Share. It is 0 for slowness, and for a cluster that has had too few tries to tell.
func (e *examination) share(d *explain.Diagnosis) float64 {
	stats := e.all
	if d.Cluster != "" && d.Cause != explain.CausePodsReject {
		stats = e.requests[federation.ClusterName(d.Cluster)]
	}
	tries, bad := triesOf(&stats), max(stats.Split.Tries.Total(), stats.Split.Unanswered)
	if d.Cause == explain.CausePodsReject {
		bad = 0
		for i, n := range stats.Outcomes.Statuses {
			if !table.StatusAt(i).Fails() {
				bad += n
			}
		}
	}
	if d.Cause == explain.CauseNone || tries < minBaseline || !notable(bad, tries) {
		return 0
	}
	return min(1, float64(bad)/float64(tries))
}
