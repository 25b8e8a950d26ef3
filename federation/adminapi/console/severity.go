package console

import (
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// severity is bad if calls fail or would, a warning if they are slow or have moved, and information if they feel nothing.
// why is zero on a replica that does not lead.
func severity(state routeState, why *explain.Diagnosis) tone {
	decided := why.Cause != "" && why.Cause != explain.CauseNone && why.Cause != explain.CauseUndecided
	wouldFail := why.Cause != explain.CauseNone && (why.Detail == explain.DetailDegraded || why.Detail == explain.DetailInvalidRoute)
	switch {
	case state == routeUnserved, state == routeShedding, why.Failing > 0, wouldFail, state == routeDegraded && why.Cause == "":
		return toneBad
	case decided, state != routeOK && state != routeReduced:
		return toneWarn
	case state == routeReduced, why.Cause == explain.CauseUndecided, why.NamesState():
		return toneInfo
	}
	return toneGood
}

// failingClusters are those that are degraded for a port whose calls fail.
func failingClusters(ports []port) map[federation.ClusterName]bool {
	out := map[federation.ClusterName]bool{}
	for i := range ports {
		for _, cluster := range ports[i].degradedIn {
			out[cluster] = out[cluster] || ports[i].Tone == toneBad
		}
	}
	return out
}
