package export

import (
	"cmp"
	"context"
	"log/slog"
	"slices"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/condition"
	"github.com/causeway-mesh/causeway/controllers/runtime/finalizer"
	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
	"github.com/causeway-mesh/causeway/controllers/service/isolation"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/internal/audit"
)

// withheld reports whether a service must not be exported, because a policy here asks for a fence that this cluster
// may not open. Without its fence, the export would serve freely.
func (c *Controller) withheld(ctx context.Context, view *reconcile.View, name federation.ServiceName) bool {
	if !view.Fencing().Withholds(name) {
		return false
	}
	policies, err := fencePolicies(ctx, c.client, name)
	return err != nil || len(policies) > 0
}

// awaitedFence returns the policy for whose fence an export has to wait, or nil. The cluster that is named active does not
// wait, because no fence is accepted before it exports. Nor does a published export, so a refused fence stops no service.
func (c *Controller) awaitedFence(ctx context.Context, view *reconcile.View, name federation.ServiceName, export *mcs.ServiceExport) (*api.RoutingPolicy, error) {
	if own(view, name) != nil || wasPublished(export) || view.Fencing().HasFence(name) {
		return nil, nil
	}
	policies, err := fencePolicies(ctx, c.client, name)
	if err == nil && len(policies) == 0 && view.Store.Connected {
		// The cache may lack a policy that was applied just before the export. Its answer stands if this read fails,
		// as it does for as long as any policy in the namespace cannot be decoded.
		policies, _ = fencePolicies(ctx, c.uncached, name)
	}
	for i := range policies {
		active := policies[i].Spec.Active
		overtaken := slices.ContainsFunc(policies, func(p api.RoutingPolicy) bool { return p.Spec.Active.Promotion > active.Promotion })
		if !overtaken && federation.ClusterName(active.Cluster) != view.Self {
			return &policies[i], nil
		}
	}
	return nil, err
}

// fencePolicies returns this cluster's policies that name an active cluster for a service, sorted by name.
// They may be the cache's, and must not be changed.
func fencePolicies(ctx context.Context, reader client.Reader, name federation.ServiceName) ([]api.RoutingPolicy, error) {
	var list api.RoutingPolicyList
	if err := reader.List(ctx, &list, client.InNamespace(name.Namespace), client.UnsafeDisableDeepCopy); err != nil && !meta.IsNoMatchError(err) {
		return nil, err
	}
	policies := slices.DeleteFunc(list.Items, func(p api.RoutingPolicy) bool {
		return !slices.ContainsFunc(fencedBy(ctx, &p), func(r ctrl.Request) bool { return r.Name == name.Name })
	})
	slices.SortFunc(policies, func(a, b api.RoutingPolicy) int { return cmp.Compare(a.Name, b.Name) })
	return policies, nil
}

// forbidden handles an export from a namespace that is bound to other clusters. The export stays in the
// store, where `explain` in every member can show it as ignored.
func (c *Controller) forbidden(ctx context.Context, view *reconcile.View, export *mcs.ServiceExport, want federation.Export, pods isolation.Finding, refusal federation.ExportRefusal) ctrl.Result {
	list := &export.Status.Conditions
	message := "ignored by the federation: " + refusal.String()
	// An author decides about its deleted RoutingPolicies even if it may not export.
	err := c.shareRestrictions(ctx, view, want.Service, export, nil)
	// The export is kept current, because it counts from the moment the rule goes.
	var known bool
	want.Audience, known = audience(view, want.Service, nil, pods)
	// While the policies are unreadable, the stored audience is the only trace of them.
	if known && want.PortCount() <= federation.MaxExportedPorts && (view.Access.Unreadable == "" || !stored(view, want.Service)) {
		_, failed := c.engine.SetExport(ctx, want)
		err = cmp.Or(failed, err)
	}
	condition.False(list, ready, api.ReasonExporterNotAllowed, message, export.Generation)
	meta.RemoveStatusCondition(list, conflict) // an ignored export conflicts with nothing
	meta.RemoveStatusCondition(list, api.ConditionAccessEnforced)
	if err != nil {
		return ctrl.Result{RequeueAfter: finalizer.Retry}
	}
	return ctrl.Result{}
}

// stored reports whether the store holds this cluster's export of a service, even an ignored one.
func stored(view *reconcile.View, name federation.ServiceName) bool {
	ours := func(r federation.ExportRefusal) bool { return r.Cluster == view.Self }
	return own(view, name) != nil || view.NameConflict == "" && slices.ContainsFunc(view.IgnoredExports[name], ours)
}

// auditForbidden writes a record if a status write has made an export forbidden. The status keeps a restart
// from writing a second one, and c.refused a reconcile that reads a stale cache.
func (c *Controller) auditForbidden(ctx context.Context, name federation.ServiceName, before, after *mcs.ServiceExport) {
	if !condition.Because(after.Status.Conditions, ready, api.ReasonExporterNotAllowed) {
		c.refused.Delete(name)
		return
	}
	if uid, _ := c.refused.Swap(name, after.UID); uid == after.UID || condition.Because(before.Status.Conditions, ready, api.ReasonExporterNotAllowed) {
		return
	}
	view := c.engine.View()
	audit.Write(slog.New(logr.ToSlogHandler(log.FromContext(ctx))), audit.Record{
		Kind: audit.KindExport, Action: audit.Refused, Cluster: string(view.Self), Actor: string(view.Self),
		Object: audit.Object("ServiceExport", after.Namespace, after.Name), Reason: api.ReasonExporterNotAllowed,
		Detail: meta.FindStatusCondition(after.Status.Conditions, ready).Message,
	})
}

// findBypasses finds none for a service without an active cluster, manual failback, a list near or a drill of its local callers. service may be nil.
func (c *Controller) findBypasses(ctx context.Context, name federation.ServiceName, service *corev1.Service) (bypasses, error) {
	var out bypasses
	view := c.engine.View()
	drilled := slices.ContainsFunc(view.Drills, func(d federation.Drill) bool { return d.DrillSpec.LocalCallers && d.DrillSpec.Target.Service == name })
	guarded := view.Fences[name].IsSet() || drilled
	if service == nil || headless(service) || !guarded && !view.HasManualFailback(name) && !view.Follows(name) { // a headless Service cannot be bound
		return out, nil
	}
	var services corev1.ServiceList
	if err := c.client.List(ctx, &services, client.InNamespace(name.Namespace), client.UnsafeDisableDeepCopy); err != nil {
		return out, err
	}
	for i := range services.Items {
		s := &services.Items[i]
		if view.Fences[name].IsSet() && connectedDirectly(s) == name.Name {
			out.bound = append(out.bound, s.Name)
		}
		bound := s.Annotations[api.AnnotationImport] == name.Name
		if !bound && (s.Name != name.Name || !guarded) {
			continue
		}
		var own discoveryv1.EndpointSliceList
		if err := c.client.List(ctx, &own, client.InNamespace(s.Namespace), c.slicesOf(s.Name), client.UnsafeDisableDeepCopy); err != nil {
			return out, err
		}
		switch leaks := boundservice.SelectsPods(s) || boundservice.Bypass(own.Items) != ""; {
		case leaks && bound:
			out.bound = append(out.bound, s.Name)
		case leaks:
			out.unbound = true
		}
	}
	slices.Sort(out.bound)
	out.bound = out.bound[:min(len(out.bound), federation.MaxBypasses)]
	return out, nil
}

// connectedDirectly names the import of a derived Service that has boundservice.AnnotationDirect; "" for any other Service.
func connectedDirectly(service client.Object) string {
	if service.GetAnnotations()[boundservice.AnnotationDirect] == "" {
		return ""
	}
	return service.GetLabels()[mcs.LabelServiceName]
}

// bypasses are the Services that stand for an export and lead callers past the gateways, and so past its fence.
type bypasses struct {
	// bound are bound to its import, and sorted. The derived Service is among them while it has boundservice.AnnotationDirect.
	bound []string
	// unbound is the exported Service itself.
	unbound bool
}
