package export

import (
	"fmt"
	"strings"

	"k8s.io/apimachinery/pkg/api/meta"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/condition"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// healthCheck is the check that is in force for an export; port 0 is none.
type healthCheck struct {
	check federation.HealthCheck
	port  uint16
	// fault says why the annotations are refused.
	fault error
}

// String is the message of HealthCheckValid, which `causewayctl export` waits for.
func (h healthCheck) String() string { return h.check.On(h.port) }

// exportChecks are an export's two checks.
type exportChecks struct{ health, primary healthCheck }

// tellValid writes the condition on one check's annotations. without says what holds if it is refused, and no earlier one stays.
func tellValid(export *mcs.ServiceExport, kind string, h healthCheck, without string) {
	list, generation := &export.Status.Conditions, export.Generation
	switch {
	case h.fault != nil:
		stays := without
		if h.port != 0 {
			stays = "The previous check stays in force: " + h.String()
		}
		const prefix = "annotation " + api.GroupName + "/"
		faults := prefix + strings.ReplaceAll(h.fault.Error(), "\n", "; "+prefix)
		condition.False(list, kind, api.ReasonInvalidAnnotation, faults+". "+stays, generation)
	case h.port != 0:
		condition.True(list, kind, api.ReasonHealthCheckConfigured, h.String(), generation)
	default:
		meta.RemoveStatusCondition(list, kind)
	}
}

// tellChecks writes the conditions on the checks into the status (in memory).
func tellChecks(export *mcs.ServiceExport, checks exportChecks, result table.CheckResult) {
	list, generation, h := &export.Status.Conditions, export.Generation, checks.health
	tellValid(export, api.ConditionHealthCheckValid, h, "The export serves without a check")
	tellValid(export, api.ConditionPrimaryCheckValid, checks.primary, "No promotion opens this cluster until that is corrected")
	switch {
	case h.port == 0:
		meta.RemoveStatusCondition(list, api.ConditionHealthCheckPassing)
	case result.Checked == 0:
		condition.Unknown(list, api.ConditionHealthCheckPassing, pending,
			"the health check has no result yet: it needs a ready endpoint and a running gateway", generation)
	case result.Failing == 0:
		condition.True(list, api.ConditionHealthCheckPassing, api.ReasonEndpointsPassing, "every endpoint passes the health check", generation)
	default:
		condition.False(list, api.ConditionHealthCheckPassing, api.ReasonEndpointsFailing, failingMessage(result), generation)
	}
}

func failingMessage(r table.CheckResult) string {
	effect := "Gateways try them last"
	if r.Failing == r.Checked {
		effect = "They still serve, unless another cluster's export has a check that does better"
	}
	return fmt.Sprintf("%d of %d endpoints fail the health check (%s). %s. Repair the pods, or correct the check's annotations", r.Failing, r.Checked, r.Cause, effect)
}
