package gatewayneed

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/config"
	"sigs.k8s.io/controller-runtime/pkg/metrics/server"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/access"
	"github.com/causeway-mesh/causeway/federation/dataplane/httprule"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/internal/polltest"
	"github.com/causeway-mesh/causeway/internal/testneed"
)

var orders = federation.ServiceName{Namespace: "default", Name: "orders"}

func TestTheRecordFollowsEveryKindOfRule(t *testing.T) {
	testneed.Require(t, testneed.Assets())
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	ctrl.SetLogger(logr.Discard())
	apiServer, err := controllertest.Start(controllertest.MCS)
	must(err)
	t.Cleanup(func() { _ = apiServer.Stop() })
	kube, store, port := apiServer.Client, controllertest.NewStore(t), federation.ServicePort{Service: orders, Port: 80}
	e, _ := controllertest.NewEngine(t, 1)
	e.RequireHTTPRules()
	e.SetEgressPorts(map[federation.ServicePort]routing.EgressPort{port: {Port: 20000, AppProtocol: "http"}})
	store.Join(e, "us-east")
	mgr, err := ctrl.NewManager(apiServer.Config, ctrl.Options{
		Scheme: controllertest.Scheme(), Metrics: server.Options{BindAddress: "0"}, Controller: config.Controller{SkipNameValidation: new(true)},
	})
	must(err)
	must(NewController(mgr.GetClient(), e).Register(mgr))
	ctx, cancel := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { _ = mgr.Start(ctx) })
	t.Cleanup(func() { cancel(); running.Wait() })

	named := metav1.ObjectMeta{Namespace: orders.Namespace, Name: orders.Name}
	imported := &mcs.ServiceImport{ObjectMeta: named, Spec: mcs.ServiceImportSpec{Type: mcs.ClusterSetIP, Ports: []mcs.ServicePort{{Port: 80}}}}
	service := &corev1.Service{ObjectMeta: named, Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{Port: 80}}}}
	imported.Labels, service.Annotations = map[string]string{api.LabelManagedBy: api.ManagedBy}, map[string]string{api.AnnotationImport: orders.Name}
	controllertest.Create(t, kube, imported)
	controllertest.Create(t, kube, service)
	await := func(want string) {
		t.Helper()
		polltest.Eventually(t, time.Minute, func() string {
			now := &mcs.ServiceImport{ObjectMeta: named}
			if controllertest.Exists(t, kube, now); fmt.Sprint(boundservice.Needs(now, nil)) != want {
				return fmt.Sprintf("the import has %v, want %s", now.Annotations, want)
			}
			return ""
		})
	}
	euWest := store.Member("eu-west", "eu")
	export := func(r federation.Residency) {
		_, err := euWest.PutExport(t.Context(), federation.Export{
			Cluster: "eu-west", Service: orders, Residency: r, Ports: []federation.ExportedPort{{Port: 80, Protocol: federation.TCP, AppProtocol: "http"}},
		})
		must(err)
	}

	export(federation.Residency{DeniedRegions: []federation.Region{"us-west"}})
	await("[residency unknown]") // the routes are not read yet
	e.SetHTTPRules(reconcile.HTTPRules{Epoch: 1})
	await("[residency]")
	export(federation.Residency{})
	await("[]")
	e.SetHTTPRules(reconcile.HTTPRules{Epoch: 1, ByPort: map[federation.ServicePort][]httprule.Rule{port: {{Name: "HTTPRoute/orders/0"}}}})
	await("[route]")
	e.SetAccessPolicies(reconcile.AccessPolicies{Epoch: 1, ByNamespace: map[string][]reconcile.AccessPolicy{orders.Namespace: {{Policy: access.Policy{Name: "nobody"}}}}})
	await("[access route]")
	controllertest.Delete(t, kube, service)
	await("[unknown]")
}

func TestALeaderWithoutAllRulesOnlyAdds(t *testing.T) {
	imported := &mcs.ServiceImport{ObjectMeta: metav1.ObjectMeta{
		Namespace: orders.Namespace, Name: orders.Name, Annotations: map[string]string{boundservice.AnnotationNeeds: "route"},
	}}
	var fence, defaults reconcile.HeldPolicy
	fence.ID.Namespace, fence.Targets, fence.Active.Cluster = orders.Namespace, []federation.ServiceName{orders}, "eu-west"
	// The newest version has dropped the rule, but its rollout has not come here yet.
	defaults.Version.Scope, defaults.Version.Residency = federation.ScopeFederation, federation.ClosedResidency()
	if got := record(&reconcile.View{Policies: []*reconcile.HeldPolicy{&fence, &defaults}}, imported); got != "fence,residency,route" {
		t.Error(got)
	}
}
