package drill

import (
	"cmp"
	"errors"
	"fmt"
	"net/http"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/federation"
)

// readChecks adds checks, checksOnly and localCallers to a spec that has its target and fault.
func readChecks(s api.FailoverDrillSpec, out *federation.DrillSpec) error {
	out.ChecksOnly, out.DryRun, out.LocalCallers = s.ChecksOnly && !s.DryRun, s.DryRun || s.ChecksOnly, s.LocalCallers
	if s.LocalCallers && (s.Target.Service == nil || out.Fault.Kind != federation.FaultBlackHole && out.Fault.Kind != federation.FaultRefuse) {
		return errors.New("spec.localCallers needs target.service, and the fault BlackHole or Refuse")
	}
	for i, c := range s.Checks {
		check := federation.DrillCheck{Service: federation.ServiceName(c.Service), Port: uint16(c.Port)} //nolint:gosec // the schema bounds it
		if c.GRPC != nil {
			check.Method, check.GRPCService = federation.MethodGRPC, c.GRPC.Service
		} else if h := c.HTTP; h != nil {
			check.Method, check.Path, check.Contains = cmp.Or(federation.CheckMethod(h.Method), federation.MethodGet), h.Path, h.Contains
			check.Status = uint16(cmp.Or(h.Status, http.StatusOK)) //nolint:gosec // the same
		}
		if err := check.Validate(); err != nil {
			return fmt.Errorf("spec.checks[%d]: %w", i, err)
		}
		out.Checks = append(out.Checks, check)
	}
	return nil
}

func checkResults(all []federation.StandbyCheck) (out []api.DrillCheckResult) {
	for _, c := range all {
		result := "Answered"
		switch {
		case c.Fails():
			result = "Failed"
		case c.Pending:
			result = "Pending"
		case c.Sent == 0:
			result = "NotChecked"
		case c.Proves():
			result = "Passed"
		}
		out = append(out, api.DrillCheckResult{Cluster: string(c.Cluster), Check: c.Check, Result: result, Sent: int64(c.Sent), Failed: int64(c.Failed), Finding: c.Finding})
	}
	return out
}

func answers(all []federation.DrillAnswers) (out []api.DrillAnswers) {
	periods := map[federation.DrillPhase]string{federation.DrillBaseline: "Before", federation.DrillInjected: "During", federation.DrillRestoring: "After"}
	for _, a := range all {
		one := api.DrillAnswers{Cluster: string(a.Cluster), Period: periods[a.Phase], Calls: map[string]int64{}, P50US: a.P50.Microseconds(), P99US: a.P99.Microseconds()}
		for class := range federation.AnswerConnected + 1 {
			if n := a.Counts[class]; n > 0 {
				one.Calls[class.String()] = int64(n)
			}
		}
		out = append(out, one)
	}
	return out
}
