package check

import "github.com/causeway-mesh/causeway/federation/explain"

// checkRegionLoss passes on what the operator says that the loss of one region would cost. It has no result
// otherwise: the regions of an etcd of the user's are not known, and other checks report a silent operator.
func checkRegionLoss(j judge) []Result {
	if j.Status.Err != nil || j.Status.Value.Store.Recover != "" { // a lost store cannot grow
		return nil
	}
	var out []Result
	for _, risk := range []struct{ cost, remedy string }{{j.Status.Value.Store.Warning, explain.StoreRemedy}, {j.Status.Value.AuthorsWarning, explain.AuthorsRemedy}} {
		if risk.cost == "" {
			continue
		}
		r := regionLoss.warn("%s", risk.cost).fix("%s.", risk.remedy)
		r.Advisory = true
		out = append(out, r)
	}
	return out
}
