package export

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/condition"
	"github.com/causeway-mesh/causeway/controllers/runtime/inforce"
	"github.com/causeway-mesh/causeway/controllers/service/storage"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// readPodsWithin bounds the wait for the API server, because the fence's statements are published behind it.
const readPodsWithin = 2 * time.Second

// findStorage looks for a sign of data, but only if another cluster exports the service too. While it is unknown whether there
// is one, the published answer stays.
func (c *Controller) findStorage(ctx context.Context, view *reconcile.View, want *federation.Export, export *mcs.ServiceExport, service *corev1.Service,
	endpoints []discoveryv1.EndpointSlice,
) (storage.Finding, error) {
	published := publishedStorage(view, want.Service)
	if want.Headless || published == "" && !slices.ContainsFunc(view.Exports[want.Service], func(e federation.Export) bool { return e.Cluster != view.Self }) {
		return storage.Finding{}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, readPodsWithin)
	defer cancel()
	stored, _ := c.storages.Load(want.Service)
	last, _ := stored.(storage.Finding)
	found, err := storage.Find(ctx, c.uncached, storage.Export{Annotations: export.Annotations, Service: service, Slices: endpoints}, last)
	c.storages.Store(want.Service, found)
	found.Storage = cmp.Or(found.Storage, published)
	return found, err
}

func publishedStorage(view *reconcile.View, name federation.ServiceName) federation.Storage {
	if have := own(view, name); have != nil && have.Properties != nil {
		return have.Properties.Storage
	}
	return ""
}

// placeStandby sets Storage and Standby in want. It returns why the export serves nothing; "" if only a policy decides that.
//
// Beside an active cluster every other copy is marked, so that the copy which has served last goes on alone when the fence is lifted.
func placeStandby(view *reconcile.View, want *federation.Export, export *mcs.ServiceExport, found storage.Finding) (why string) {
	p, service, exports := want.Properties, want.Service, view.Exports[want.Service]
	p.Storage = found.Storage
	hasData := p.Storage == federation.StorageClaims
	if active := view.Fencing().ActiveCluster(service); active != "" {
		p.Standby = active != view.Self && !want.Headless && (hasData || federation.HasData(exports))
		return ""
	}
	if want.Headless || slices.ContainsFunc(view.Policies, func(held *reconcile.HeldPolicy) bool { return held.Places(service) }) {
		return ""
	}
	if have := own(view, service); have != nil && !have.IsStandby() && !wasPublished(export) && !have.Created.IsZero() && want.Created.After(have.Created) {
		// What is published is left from an earlier ServiceExport, whose data this one may lack.
		exports = slices.DeleteFunc(slices.Clone(exports), func(e federation.Export) bool { return e.Cluster == view.Self })
	}
	original, is := federation.Standby(federation.Copy{
		Cluster: view.Self, Storage: p.Storage, Vacant: found.Vacant, Served: wasPublished(export),
		Waited: condition.Because(export.Status.Conditions, api.ConditionFenceInForce, api.ReasonAwaitingPolicy),
		Idle:   hasData && publishedStorage(view, service) != federation.StorageClaims && anotherStays(view, service) && callsGoElsewhere(view, want),
	}, exports)
	advice := federation.PlacementAdvice(service)
	switch p.Standby = is; {
	case !is:
		return ""
	case original == "":
		return fmt.Sprintf("this cluster serves nothing, because it may lack the data of an export that has ended: %s; "+
			"or delete the service's ServiceExport in every cluster, and create it first where the data is", advice)
	case found.Sign != "":
		return fmt.Sprintf("this cluster serves nothing, because the service seems to keep data (%s), and a failover from %s would split that data: %s", found.Sign, original, advice)
	}
	return fmt.Sprintf("this cluster serves nothing, because the service seems to keep data, and a failover from %s would split that data: %s", original, advice)
}

// wasPublished says whether an export has been in this federation's store. Only a published export has the condition Conflict.
// Unlike Ready, that outlasts a store that is unread or has lost its data.
func wasPublished(export *mcs.ServiceExport) bool {
	return meta.FindStatusCondition(export.Status.Conditions, conflict) != nil
}

// forgetEarlierFederation removes the condition Conflict (in memory) if it dates from before the cluster's MeshFederation.
// An export that is published in this federation gets it anew.
func (c *Controller) forgetEarlierFederation(ctx context.Context, export *mcs.ServiceExport) error {
	proof := meta.FindStatusCondition(export.Status.Conditions, conflict)
	if proof == nil {
		return nil
	}
	var list api.MeshFederationList
	if err := c.client.List(ctx, &list, client.UnsafeDisableDeepCopy); err != nil && !meta.IsNoMatchError(err) {
		return fmt.Errorf("listing MeshFederations: %w", err)
	}
	if joined := inforce.Among(list.Items); joined != nil && !proof.LastTransitionTime.After(joined.CreationTimestamp.Time) {
		meta.RemoveStatusCondition(&export.Status.Conditions, conflict)
	}
	return nil
}
