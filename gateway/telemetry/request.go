package telemetry

import (
	"github.com/causeway-mesh/causeway/federation/dataplane/callstats"
	"github.com/causeway-mesh/causeway/federation/dataplane/degraded"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// outcome holds the label values that tell the requests of one target apart.
type outcome struct {
	code, grpcCode string
	result         callstats.End
}

func outcomeOf(r *callstats.Result, v *callstats.Verdict) outcome {
	o := outcome{result: v.End}
	if r.Protocol == callstats.HTTP || r.Protocol == callstats.GRPC {
		o.code = statusClass(r.Status)
	}
	if r.GRPCStatus != "" {
		o.grpcCode = v.Class.Code.String()
	}
	return o
}

// countOutcome adds an ended request. TryFailed has counted the status of a pod that has failed it.
func countOutcome(to *table.Outcomes, r *callstats.Result, v *callstats.Verdict) {
	switch {
	case r.Own && r.Status/100 == 5:
		to.Own5xx++
	case r.Own && r.Failure.Status == table.StatusNoRule:
		to.Statuses.Add(table.StatusNoRule, 1)
	case r.Own, r.Cluster == "", r.Left, v.Class.Outcome == degraded.Served:
	case v.Class.Outcome != degraded.Failed:
		to.Statuses.Add(v.Class.Reported(r.Status), 1)
	}
	if v.End == callstats.Failure && r.Failure.Kind != table.ErrorUnknown {
		to.Calls[r.Failure.Kind]++
		to.Note(r.Failure)
	}
}

var statusClasses = [...]string{"none", "1xx", "2xx", "3xx", "4xx", "5xx", "6xx", "7xx", "8xx", "9xx"}

func statusClass(status int) string {
	return statusClasses[min(max(status/100, 0), len(statusClasses)-1)]
}
