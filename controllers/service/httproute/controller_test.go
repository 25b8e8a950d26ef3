package httproute

import (
	"context"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/go-logr/logr"
	"github.com/google/go-cmp/cmp"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/config"
	"sigs.k8s.io/controller-runtime/pkg/metrics/server"
	gatewayapi "sigs.k8s.io/gateway-api/apis/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/reconcile"
	"github.com/causeway-mesh/causeway/internal/testneed"
)

// scene is the cluster us-east with a real API server, engine and policy store. Its operator has the rights of the
// chart's role. eu-west exports orders and orders-read.
type scene struct {
	apiserver *controllertest.APIServer
	kube      client.Client
	store     *controllertest.Store
	euWest    *policystore.Store
	epoch     uint64
	engine    *engine.Engine
	stop      func()
}

func newScene(t *testing.T) *scene {
	t.Helper()
	testneed.Require(t, testneed.Assets())
	ctrl.SetLogger(logr.Discard())
	apiserver, err := controllertest.Start(controllertest.MCS)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = apiserver.Stop() })
	s := &scene{apiserver: apiserver, kube: apiserver.Client, store: controllertest.NewStore(t), stop: func() {}}
	for _, name := range []string{"shop", api.SystemNamespace} {
		controllertest.Create(t, s.kube, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name}})
	}
	controllertest.Apply(t, s.kube, "../../../config/rbac/role.yaml")
	controllertest.Create(t, s.kube, &rbacv1.ClusterRoleBinding{
		ObjectMeta: metav1.ObjectMeta{Name: "operator"}, Subjects: []rbacv1.Subject{{Kind: rbacv1.UserKind, Name: "operator"}},
		RoleRef: rbacv1.RoleRef{Kind: "ClusterRole", Name: "causeway-operator"},
	})
	s.euWest = s.store.Member("eu-west", "eu")
	s.export(t, "orders", federation.Residency{})
	s.export(t, "orders-read", federation.Residency{})
	return s
}

func (s *scene) export(t *testing.T, name string, residency federation.Residency) {
	t.Helper()
	x := exportOf(name)
	x.Cluster, x.Residency = "eu-west", residency
	if _, err := s.euWest.PutExport(t.Context(), x); err != nil {
		t.Fatal(err)
	}
}

// restart replaces the operator with one that remembers nothing, and returns the View of its first table.
func (s *scene) restart(t *testing.T) (first *reconcile.View) {
	t.Helper()
	s.stop()
	s.epoch++
	e, stopEngine := controllertest.NewEngine(t, s.epoch)
	operator := rest.CopyConfig(s.apiserver.Config)
	operator.Impersonate.UserName = "operator"
	mgr, err := ctrl.NewManager(operator, ctrl.Options{
		Scheme: controllertest.Scheme(), Metrics: server.Options{BindAddress: "0"}, Controller: config.Controller{SkipNameValidation: new(true)},
	})
	if err != nil {
		t.Fatal(err)
	}
	c := NewController(mgr.GetEventRecorder("test"), e)
	c.watcher.absentInterval = 50 * time.Millisecond
	if err := c.Register(mgr); err != nil {
		t.Fatal(err)
	}
	e.SetEgressPorts(map[federation.ServicePort]routing.EgressPort{
		portOf("orders", 80): {Port: 20000, AppProtocol: "http"}, portOf("orders", 7070): {Port: 20001, AppProtocol: "grpc"},
		portOf("orders-read", 80): {Port: 20002, AppProtocol: "http"},
	})
	s.store.Join(e, "us-east")
	if e.View().Table.Sequence != 0 {
		t.Error("a table went out before the routes were listed")
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		if err := mgr.Start(ctx); err != nil {
			t.Errorf("the manager ended: %v", err)
		}
	})
	s.engine, s.stop = e, sync.OnceFunc(func() { cancel(); running.Wait(); stopEngine() })
	t.Cleanup(s.stop)
	controllertest.Await(t, "the first table", func() bool { first = e.View(); return first.Table.Sequence > 0 })
	return first
}

// await waits until Causeway's first entry has a condition of the route's generation, and returns its message.
func (s *scene) await(t *testing.T, o client.Object, condition, reason string) (message string) {
	t.Helper()
	controllertest.Await(t, o.GetName()+" to say "+condition+" "+reason, func() bool {
		controllertest.Exists(t, s.kube, o)
		parents := statusOf(o).Parents
		i := slices.IndexFunc(parents, func(p gatewayapi.RouteParentStatus) bool { return p.ControllerName == controllerName })
		if i < 0 {
			return false
		}
		c := meta.FindStatusCondition(parents[i].Conditions, condition)
		if c != nil {
			message = c.Message
		}
		return c != nil && c.Reason == reason && c.ObservedGeneration == o.GetGeneration()
	})
	return message
}

func (s *scene) rules(port uint16) string {
	return names(s.engine.View().HTTPRouting.Rules[portOf("orders", port)])
}

func (s *scene) patch(t *testing.T, o client.Object, patch string) {
	t.Helper()
	if err := s.kube.Patch(t.Context(), o, client.RawPatch(types.MergePatchType, []byte(patch))); err != nil {
		t.Fatal(err)
	}
}

func TestRoutesOnAnAPIServer(t *testing.T) {
	s := newScene(t)
	s.restart(t) // without the CRDs
	if err := s.apiserver.Install(controllertest.GatewayAPI); err != nil {
		t.Fatal(err)
	}
	reads := parse(t, httpKind, "orders", onOrders+"rules: [{"+toOrders+"}, {name: reads, matches: [{method: GET}], backendRefs: [{"+isImport+", name: orders-read, port: 80}]}]")
	calls := parse(t, grpcKind, "calls", "parentRefs: [{"+isImport+", name: orders, port: 7070}]\nrules: [{backendRefs: [{"+isImport+", name: orders-read, port: 7070}]}]")
	controllertest.Create(t, s.kube, reads)
	controllertest.Create(t, s.kube, calls)
	s.await(t, reads, "ResolvedRefs", "ResolvedRefs")
	if message := s.await(t, calls, "ResolvedRefs", "BackendNotFound"); !strings.Contains(message, "shop/orders-read:7070 is not imported") {
		t.Errorf("a backend that the table lacks: %s", message)
	}

	const want = "orders/reads orders/0"
	if got := names(s.restart(t).HTTPRouting.Rules[portOf("orders", 80)]); got != want {
		t.Errorf("a new leader's first table has the rules %q", got)
	}

	t.Run("residency", func(t *testing.T) {
		eu := federation.Residency{AllowedJurisdictions: []federation.Jurisdiction{"EU"}}
		s.export(t, "orders", eu)
		if message := s.await(t, reads, "ResolvedRefs", "RefNotPermitted"); !strings.Contains(message, "shop/orders-read:80 has a weaker residency") {
			t.Error(message)
		}
		s.export(t, "orders-read", eu)
		s.await(t, reads, "ResolvedRefs", "ResolvedRefs")
	})
	t.Run("gateways apply routes", func(t *testing.T) {
		s.await(t, reads, conditionSupported, "Supported")
	})
	t.Run("a Service that is bound and unbound", s.followsBindings)
	t.Run("a deleted route", func(t *testing.T) {
		controllertest.Delete(t, s.kube, calls)
		controllertest.Await(t, "the GRPCRoute's rules to go", func() bool { return s.rules(7070) == "" && s.rules(80) == want })
	})

	role := &rbacv1.ClusterRole{ObjectMeta: metav1.ObjectMeta{Name: "causeway-operator"}}
	controllertest.Exists(t, s.kube, role)
	rights := role.DeepCopy().Rules
	s.patch(t, role, `{"rules":[{"apiGroups":[""],"resources":["services"],"verbs":["list","watch"]}]}`)
	// A role without the right to read routes holds no table back.
	if got := s.restart(t).HTTPRouting.Warnings(); len(got) != 2 || !strings.Contains(got[0], "cannot read HTTPRoutes") {
		t.Errorf("without the permission, the warnings are %q", got)
	}
	role.Rules = rights
	if err := s.kube.Update(t.Context(), role); err != nil {
		t.Fatal(err)
	}
	controllertest.Await(t, "the rules to come with the permission", func() bool {
		return s.rules(80) == want && len(s.engine.View().HTTPRouting.Warnings()) == 0
	})

	if err := s.apiserver.Uninstall(controllertest.GatewayAPI); err != nil {
		t.Fatal(err)
	}
	controllertest.Await(t, "the rules to go with the CRDs", func() bool { return s.rules(80) == "" })
}

func (s *scene) followsBindings(t *testing.T) {
	service := serviceOf("plain")
	shared := parse(t, httpKind, "shared", "parentRefs: [{name: edge}, {group: '', kind: Service, name: plain}]\nrules: [{"+toOrders+"}]")
	alone := parse(t, httpKind, "alone", "parentRefs: [{group: '', kind: Service, name: plain}]\nrules: [{"+toOrders+"}]")
	for _, o := range []client.Object{service, shared, alone} {
		controllertest.Create(t, s.kube, o)
		defer controllertest.Delete(t, s.kube, o)
	}
	statusOf(shared).Parents = []gatewayapi.RouteParentStatus{{
		ParentRef: gatewayapi.ParentReference{Name: "edge"}, ControllerName: "example.org/edge",
		Conditions: []metav1.Condition{{Type: "Accepted", Status: metav1.ConditionTrue, Reason: "Accepted", LastTransitionTime: metav1.Now()}},
	}}
	if err := s.kube.Status().Update(t.Context(), shared); err != nil {
		t.Fatal(err)
	}
	theirs := statusOf(shared).DeepCopy().Parents

	s.patch(t, service, `{"metadata":{"annotations":{"`+api.AnnotationImport+`":"orders"}}}`)
	s.await(t, shared, "Accepted", "Accepted")
	s.await(t, alone, "Accepted", "Accepted")
	if got := s.rules(80); !strings.Contains(got, "shared/0") {
		t.Errorf("the route is accepted, and the rules are %q", got)
	}
	s.patch(t, service, `{"metadata":{"annotations":null}}`)
	controllertest.Await(t, "Causeway's entries to go", func() bool {
		return controllertest.Exists(t, s.kube, shared) && controllertest.Exists(t, s.kube, alone) && len(statusOf(shared).Parents)+len(statusOf(alone).Parents) == 1
	})
	if diff := cmp.Diff(theirs, statusOf(shared).Parents); diff != "" {
		t.Errorf("another controller's entry has changed: %s", diff)
	}
}
