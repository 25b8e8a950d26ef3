package reconcile

import (
	"cmp"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// failingStep rounds the announced part of failing endpoints, in thousandths.
const failingStep = 10

// checkResults has the result of each health check that one of our gateways has reported lately. The best
// result counts: a gateway that cannot reach the pods must not send the whole cluster's callers away.
func checkResults(r *round, checked []federation.ServiceName) map[federation.ServiceName]table.CheckResult {
	if len(checked) == 0 {
		return nil
	}
	out := make(map[federation.ServiceName]table.CheckResult, len(checked))
	for g := range r.Gateways.reporting(r.now) {
		for _, service := range checked {
			result := g.Report.Checks[service]
			if best, has := out[service]; result.Checked > 0 && (!has || fewerFail(result, best)) {
				out[service] = result
			}
		}
	}
	return out
}

// fewerFail is a total order, so that the result does not depend on the order of the gateways.
func fewerFail(a, b table.CheckResult) bool {
	return cmp.Or(cmp.Compare(uint64(a.Failing)*uint64(b.Checked), uint64(b.Failing)*uint64(a.Checked)),
		cmp.Compare(b.DrainedPassing, a.DrainedPassing), cmp.Compare(b.Checked, a.Checked), cmp.Compare(a.Cause, b.Cause)) < 0
}

// failingPart is a result as a health record has it. It is 100 % only if no endpoint passes.
func failingPart(r table.CheckResult) federation.Measure {
	m := share(uint64(r.Failing), uint64(r.Checked), failingStep)
	if r.Failing < r.Checked {
		m.PerMille = min(m.PerMille, 1000-failingStep)
	}
	return m
}

// checkState is what of a result makes the export's status change at once. Counts and causes wait for the
// controller's turn: in a large service they may change with every round of checks.
func checkState(r table.CheckResult) table.CheckResult {
	state := table.CheckResult{Checked: min(r.Checked, 1), Failing: min(r.Failing, 1)}
	if r.Failing < r.Checked {
		state.Checked++
	}
	return state
}
