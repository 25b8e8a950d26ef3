package check

import "github.com/causeway-mesh/causeway/federation/explain"

// checkAgreement says whether all members go by the same authors and locations. An operator that does not
// compare them reports no difference.
func checkAgreement(j judge) []Result {
	if j.Status.Err != nil || len(j.Status.Value.Disagreements) == 0 {
		return nil
	}
	var words []string
	for _, d := range j.Status.Value.Disagreements {
		words = append(words, d.String())
	}
	differ := agreement.warn("members enforce different rules: %s", list(words))
	if len(trustErrors(j)) > 0 { // a cluster knows no location of a member whose certificates it rejects
		return []Result{differ.fix("Repair the check `trust` first.")}
	}
	return []Result{differ.fix("Compare `causewayctl authors` in both clusters. If it stays so, %s.", explain.AgreementRemedy)}
}
