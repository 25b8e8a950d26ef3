package check

import "strings"

// checkRegionLoss passes on what the operator says that the loss of one region would cost. It has no result
// otherwise: the regions of an etcd of the user's are not known, and other checks report a silent operator.
func checkRegionLoss(j judge) []Result {
	if j.Status.Err != nil {
		return nil
	}
	var out []Result
	for _, warning := range []string{j.Status.Value.Store.Warning, j.Status.Value.AuthorsWarning} {
		if warning == "" {
			continue
		}
		cost, remedy, found := strings.Cut(warning, ". Run ")
		if !found {
			remedy = "`causewayctl store grow`"
		}
		r := regionLoss.warn("%s", cost).fix("Run %s.", remedy)
		r.Advisory = true
		out = append(out, r)
	}
	return out
}
