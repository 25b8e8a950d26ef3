package export

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/controllers/storage"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// readPodsWithin bounds the wait for the API server, because the fence's statements are published behind it.
const readPodsWithin = 2 * time.Second

// findStorage says whether an export's pods keep data. It reads them only if another cluster exports the service too. While
// they are unknown, the published answer stays.
func (c *Controller) findStorage(ctx context.Context, view *reconcile.View, want *federation.Export, behind *backends) (_ federation.Storage, err error) {
	var published federation.Storage
	if have := own(view, want.Service); have != nil && have.Properties != nil {
		published = have.Properties.Storage
	}
	if want.Headless || published == "" && !slices.ContainsFunc(view.Exports[want.Service], func(e federation.Export) bool { return e.Cluster != view.Self }) {
		return "", nil
	}
	ctx, cancel := context.WithTimeout(ctx, readPodsWithin)
	defer cancel()
	stored, _ := c.storages.Load(want.Service)
	found, _ := stored.(storage.Finding)
	found, err = storage.Find(ctx, c.uncached, behind.slices, found)
	c.storages.Store(want.Service, found)
	return cmp.Or(found.Storage, published), err
}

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
