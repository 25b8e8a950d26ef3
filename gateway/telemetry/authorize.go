package telemetry

import (
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/process/panics"
)

// reasonPanic refuses a call whose access rules could not be evaluated.
const reasonPanic access.Reason = "InternalError"

// authorize fails closed.
func authorize(t *table.Table, service federation.ServiceName, cluster federation.ClusterName, caller access.Caller) (d access.Decision) {
	if panics.Do(panics.Access, func() { d = t.Authorize(service, cluster, caller) }) != nil {
		return access.Decision{Verdict: access.Deny, Reason: reasonPanic}
	}
	return d
}
