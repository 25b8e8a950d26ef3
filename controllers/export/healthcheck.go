package export

import (
	"fmt"
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/condition"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/table"
)

// healthCheck is the check that is in force for an export; port 0 is none.
type healthCheck struct {
	check federation.HealthCheck
	port  uint16
	// fault says why the annotations are refused.
	fault error
}

// String is the message of HealthCheckValid, which `causewayctl export` waits for.
func (h healthCheck) String() string { return fmt.Sprintf("%s on port %d", h.check, h.port) }

// readCheck reads an export's annotations. If they are refused the last valid check stays, so that a
// mistake does not send callers back to failing endpoints.
func (c *Controller) readCheck(name federation.ServiceName, service *corev1.Service, annotations map[string]string) healthCheck {
	settings := federation.HealthCheckSettings{
		Protocol: annotations[api.AnnotationHealthCheck], Port: annotations[api.AnnotationHealthCheckPort], Path: annotations[api.AnnotationHealthCheckPath],
		Service: annotations[api.AnnotationHealthCheckService], Interval: annotations[api.AnnotationHealthCheckInterval],
	}
	var h healthCheck
	if settings == (federation.HealthCheckSettings{}) {
		c.checks.Delete(name)
		return h
	}
	ports, _ := splitPorts(service)
	if h.check, h.port, h.fault = settings.Parse(ports); h.fault == nil {
		c.checks.Store(name, h)
		return h
	}
	stored, _ := c.checks.Load(name)
	if last, ok := stored.(healthCheck); ok && slices.ContainsFunc(ports, func(p federation.ExportedPort) bool { return p.Port == last.port }) {
		h.check, h.port = last.check, last.port
	}
	return h
}

// tellCheck writes the conditions on the health check into the status (in memory).
func tellCheck(export *mcs.ServiceExport, h healthCheck, result table.CheckResult) {
	list, generation := &export.Status.Conditions, export.Generation
	switch {
	case h.fault != nil:
		stays := "The export serves without a check"
		if h.port != 0 {
			stays = "The previous check stays in force: " + h.String()
		}
		const prefix = "annotation " + api.GroupName + "/"
		faults := prefix + strings.ReplaceAll(h.fault.Error(), "\n", "; "+prefix)
		condition.False(list, api.ConditionHealthCheckValid, api.ReasonInvalidAnnotation, faults+". "+stays, generation)
	case h.port != 0:
		condition.True(list, api.ConditionHealthCheckValid, api.ReasonHealthCheckConfigured, h.String(), generation)
	default:
		meta.RemoveStatusCondition(list, api.ConditionHealthCheckValid)
	}
	switch {
	case h.port == 0:
		meta.RemoveStatusCondition(list, api.ConditionHealthCheckPassing)
	case result.Checked == 0:
		condition.Unknown(list, api.ConditionHealthCheckPassing, pending,
			"the health check has no result yet: it needs a ready endpoint, and a gateway of a release that runs checks", generation)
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
