package export

import (
	"fmt"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// placeStandby sets Standby in an export that has its Storage. It returns why the export serves nothing; "" if only a policy decides that.
//
// Beside an active cluster every other copy is marked, so that the copy which has served last goes on alone when the fence is lifted.
func placeStandby(view *reconcile.View, want *federation.Export) (why string) {
	p, service := want.Properties, want.Service
	if active := view.Fencing().ActiveCluster(service); active != "" {
		p.Standby = p.Storage == federation.StorageClaims && active != view.Self
		return ""
	}
	if want.Headless || slices.ContainsFunc(view.Policies, func(held *reconcile.HeldPolicy) bool { return held.Places(service) }) {
		return ""
	}
	original, is := federation.Standby(view.Self, p.Storage, view.Exports[service])
	switch p.Standby = is; {
	case !is:
		return ""
	case original == "":
		return fmt.Sprintf("this cluster serves nothing, because its pods may lack the data of an export that has ended: %s; or delete this ServiceExport and create it again",
			federation.PlacementAdvice(service))
	case p.Storage == "":
		return fmt.Sprintf("this cluster serves nothing yet, because the pods in %s keep data in a volume claim, and no pod here has shown that it does not: %s",
			original, federation.PlacementAdvice(service))
	}
	return fmt.Sprintf("this cluster serves nothing, because its pods keep data in a volume claim, and a failover from %s would split that data: %s",
		original, federation.PlacementAdvice(service))
}
