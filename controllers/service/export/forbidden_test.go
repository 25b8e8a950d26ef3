package export

import (
	"bytes"
	"log/slog"
	"testing"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/log"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/internal/audit"
)

func TestAnExportFromABoundNamespaceSaysThatItIsIgnored(t *testing.T) {
	store, ctx := controllertest.NewStore(t), t.Context()
	e, _ := controllertest.NewEngine(t, 1)
	store.Join(e, "us-east")
	r := newRig(t, e)
	author := store.Member("us-west", "uid-west")
	bind := func(rules ...federation.ExportRule) {
		t.Helper()
		if err := author.PutExportRules(ctx, rules); err != nil {
			t.Fatal(err)
		}
		controllertest.Await(t, "the rules", func() bool { return len(e.View().ExportRules) == len(rules) })
	}
	var logged bytes.Buffer
	logging := log.IntoContext(ctx, logr.FromSlogHandler(slog.NewJSONHandler(&logged, nil)))
	until := func(what string, inStore bool) {
		t.Helper()
		controllertest.Await(t, what, func() bool {
			if _, err := r.Reconcile(logging, ctrl.Request{NamespacedName: r.key()}); err != nil {
				t.Fatal(err)
			}
			return (len(author.State().Exports[r.name]) == 1) == inStore && stored(e.View(), r.name) == inStore
		})
	}
	r.serve(ports(tcp("http", 80)))
	r.export()
	until("the export", true)

	bind(federation.ExportRule{Namespace: r.name.Namespace, Clusters: []federation.ClusterName{"us-west"}})
	until("the ignored export", true)
	r.want(ready, metav1.ConditionFalse, api.ReasonExporterNotAllowed, "cluster us-west allows only us-west")
	if view := e.View(); len(view.Exports[r.name]) != 0 || len(view.Ignored(r.name)) != 1 {
		t.Errorf("counted: %+v, ignored: %+v", view.Exports[r.name], view.Ignored(r.name))
	}
	if got := audit.Parse(logged.Bytes()); len(got) != 1 || got[0].Action != audit.Refused || got[0].Object != "ServiceExport/"+r.name.String() {
		t.Errorf("audit records: %+v", got)
	}

	r.serve(corev1.ServiceSpec{Type: corev1.ServiceTypeExternalName, ExternalName: "shop.example.org"})
	until("an ignored export to go once it is invalid", false)

	r.serve(ports(tcp("http", 80)))
	bind()
	r.want(ready, metav1.ConditionTrue, string(mcs.ServiceExportReasonExported))
}
