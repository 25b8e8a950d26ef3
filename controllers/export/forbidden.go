package export

import (
	"context"
	"log/slog"
	"slices"

	"github.com/go-logr/logr"
	"k8s.io/apimachinery/pkg/api/meta"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/log"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/condition"
	"github.com/causeway-mesh/causeway/controllers/finalizer"
	"github.com/causeway-mesh/causeway/controllers/isolation"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/audit"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// forbidden handles an export from a namespace that is bound to other clusters. The export stays in the
// store, where `explain` in every member can show it as ignored.
func (c *Controller) forbidden(ctx context.Context, view *reconcile.View, export *mcs.ServiceExport, want federation.Export, pods isolation.Finding, refusal federation.ExportRefusal) ctrl.Result {
	list := &export.Status.Conditions
	message := "ignored by the federation: " + refusal.String()
	var err error
	// The export is kept current, because it counts from the moment the rule goes.
	var known bool
	want.Audience, known = audience(view, want.Service, nil, pods)
	// While the policies are unreadable, the stored audience is the only trace of them.
	if known && want.PortCount() <= federation.MaxExportedPorts && (view.Access.Unreadable == "" || !stored(view, want.Service)) {
		_, err = c.engine.SetExport(ctx, want)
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
