package accesspolicy_test

import (
	"context"
	"slices"
	"sync"
	"testing"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	eventsv1 "k8s.io/api/events/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"k8s.io/utils/ptr"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/config"
	"sigs.k8s.io/controller-runtime/pkg/metrics/server"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/service/accesspolicy"
	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
	"github.com/causeway-mesh/causeway/controllers/service/export"
	"github.com/causeway-mesh/causeway/controllers/service/serviceimport"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/kept"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/internal/testneed"
)

const (
	namespace = "shop"
	roleFile  = "../../../config/rbac/role.yaml"
)

// scene is the cluster us-east with a real API server, engine and policy store. Its operator has the rights
// of the chart's role, and runs the controllers of policies, exports and imports.
type scene struct {
	t        *testing.T
	kube     client.Client
	operator *rest.Config
	store    *controllertest.Store
	euWest   *policystore.Store
	epoch    uint64
	engine   *engine.Engine
	stop     func()
}

func newScene(t *testing.T) *scene {
	testneed.Require(t, testneed.Assets())
	ctrl.SetLogger(logr.Discard())
	apiserver, err := controllertest.Start(controllertest.Causeway, controllertest.MCS)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = apiserver.Stop() })
	s := &scene{t: t, kube: apiserver.Client, operator: rest.CopyConfig(apiserver.Config), store: controllertest.NewStore(t), stop: func() {}}
	for _, name := range []string{namespace, api.SystemNamespace} {
		controllertest.Create(t, s.kube, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: name}})
	}
	controllertest.Apply(t, s.kube, roleFile)
	s.operator.Impersonate.UserName = "operator"
	controllertest.Create(t, s.kube, &rbacv1.ClusterRoleBinding{
		ObjectMeta: metav1.ObjectMeta{Name: "operator"}, Subjects: []rbacv1.Subject{{Kind: rbacv1.UserKind, Name: "operator"}},
		RoleRef: rbacv1.RoleRef{Kind: "ClusterRole", Name: "causeway-operator"},
	})
	s.euWest = s.store.Member("eu-west", "eu")
	s.restart()
	return s
}

// restart replaces the operator with one that remembers nothing.
func (s *scene) restart() {
	t := s.t
	s.stop()
	s.epoch++
	e, stopEngine := controllertest.NewEngine(t, s.epoch)
	mgr, err := ctrl.NewManager(s.operator, ctrl.Options{
		Scheme: controllers.Scheme(), Metrics: server.Options{BindAddress: "0"}, Controller: config.Controller{SkipNameValidation: ptr.To(true)},
	})
	if err != nil {
		t.Fatal(err)
	}
	recorder := mgr.GetEventRecorder("test")
	for _, c := range []controllers.Controller{
		accesspolicy.NewController(recorder, e),
		export.NewController(mgr.GetClient(), recorder, e, mgr.Elected(), nil).WithLiftDelay(kept.MinDelay),
		serviceimport.NewController(mgr.GetClient(), recorder, e, mgr.Elected(), nil),
	} {
		if err := c.Register(mgr); err != nil {
			t.Fatal(err)
		}
	}
	s.store.Join(e, "us-east")
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		if err := mgr.Start(ctx); err != nil {
			t.Errorf("the manager ended: %v", err)
		}
	})
	s.engine, s.stop = e, sync.OnceFunc(func() { cancel(); running.Wait(); stopEngine() })
	t.Cleanup(s.stop)
	controllertest.Await(t, "the policies to be read", func() bool { return !e.View().Access.Pending })
}

func named(name string) metav1.ObjectMeta { return metav1.ObjectMeta{Namespace: namespace, Name: name} }

func serviceName(name string) federation.ServiceName {
	return federation.ServiceName{Namespace: namespace, Name: name}
}

func (s *scene) export(name, clusterIP string) {
	controllertest.Create(s.t, s.kube, &corev1.Service{ObjectMeta: named(name), Spec: corev1.ServiceSpec{ClusterIP: clusterIP, Ports: []corev1.ServicePort{{Name: "http", Port: 80}}}})
	controllertest.Create(s.t, s.kube, &mcs.ServiceExport{ObjectMeta: named(name)})
}

// allow creates or edits the policy p, with one rule for each cluster, and waits for its condition Accepted.
func (s *scene) allow(reason string, services []string, clusters ...string) *api.AccessPolicy {
	s.t.Helper()
	p := &api.AccessPolicy{ObjectMeta: named("p")}
	exists := controllertest.Exists(s.t, s.kube, p)
	before := p.DeepCopy()
	p.Spec = api.AccessPolicySpec{Services: services}
	for _, c := range clusters {
		p.Spec.Allow = append(p.Spec.Allow, api.AccessRule{Clusters: []string{c}})
	}
	if !exists {
		controllertest.Create(s.t, s.kube, p)
	} else if err := s.kube.Patch(s.t.Context(), p, client.MergeFrom(before)); err != nil {
		s.t.Fatal(err)
	}
	return s.awaitPolicy(api.ConditionAccepted, reason)
}

func (s *scene) awaitPolicy(kind, reason string) (p *api.AccessPolicy) {
	s.t.Helper()
	controllertest.Await(s.t, "the policy to say "+kind+" "+reason, func() bool {
		p = &api.AccessPolicy{ObjectMeta: named("p")}
		controllertest.Exists(s.t, s.kube, p)
		c := meta.FindStatusCondition(p.Status.Conditions, kind)
		return c != nil && c.Reason == reason && c.ObservedGeneration == p.Generation
	})
	return p
}

// awaitExport waits for a reason of AccessEnforced; empty is no such condition.
func (s *scene) awaitExport(name, reason string) {
	s.t.Helper()
	controllertest.Await(s.t, name+" to say AccessEnforced "+reason, func() bool {
		x := &mcs.ServiceExport{ObjectMeta: named(name)}
		controllertest.Exists(s.t, s.kube, x)
		c := ptr.Deref(meta.FindStatusCondition(x.Status.Conditions, api.ConditionAccessEnforced), metav1.Condition{})
		return c.Reason == reason && meta.IsStatusConditionTrue(x.Status.Conditions, string(mcs.ServiceExportConditionReady))
	})
}

func (s *scene) published(name string) *federation.Audience {
	if exports := s.engine.View().Exports[serviceName(name)]; len(exports) > 0 {
		return exports[0].Audience
	}
	return nil
}

// admitted are the clusters that the rules for the gateways let call a service.
func (s *scene) admitted(name string) []federation.ClusterName {
	rules := s.engine.View().Access.Rules(serviceName(name), s.published(name))
	return slices.DeleteFunc([]federation.ClusterName{"eu-west", "us-east"}, func(c federation.ClusterName) bool { return !rules.Admits(c, "") })
}

func (s *scene) awaitAdmitted(name string, want ...federation.ClusterName) {
	s.t.Helper()
	controllertest.Await(s.t, "the rules of "+name, func() bool { return slices.Equal(s.admitted(name), want) })
}

func (s *scene) awaitImport(want bool) {
	s.t.Helper()
	controllertest.Await(s.t, "the import of checkout to come or go", func() bool {
		return controllertest.Exists(s.t, s.kube, &mcs.ServiceImport{ObjectMeta: named("checkout")}) == want
	})
}

func (s *scene) configure(change func(*engine.Settings)) {
	settings := engine.Settings{
		Federation: controllertest.Federation, Cluster: "us-east", Region: "us-east", TrustDomain: "mesh.example.org", InstanceID: controllertest.Instance,
		StoreEndpoints: []string{s.store.Endpoint()}, StoreCA: s.store.CA, StoreCert: s.store.CA, StoreKey: s.store.KeyPEM,
	}
	change(&settings)
	if err := s.engine.Configure(settings); err != nil {
		s.t.Fatal(err)
	}
}

// The steps share one API server, and each begins where the last has ended.
func TestTheLifeOfAPolicy(t *testing.T) {
	s := newScene(t)
	s.export("checkout", "")
	s.export("cart", "")
	s.awaitImport(true)

	s.aFirstRefusedPolicyLeavesNothingOpen()
	s.anEditWithAnUnknownNameStillRemovesACaller()
	s.aClusterThatLeftFreezesNothing()
	s.withoutTheRightToListRulesFailClosed()
	s.theDefaultDecidesWithoutAPolicy()
	s.guardedPodsAreNotImportedAtTheirOwnAddresses()
	s.anExportThatPassesUnreadSaysThatItsCallerHeaderCanBeForged()
	s.restrictionsOutliveTheirObjects()
}

func (s *scene) anExportThatPassesUnreadSaysThatItsCallerHeaderCanBeForged() {
	merge := func(o client.Object, patch string) {
		if err := s.kube.Patch(s.t.Context(), o, client.RawPatch(types.MergePatchType, []byte(patch))); err != nil {
			s.t.Fatal(err)
		}
	}
	merge(&api.AccessPolicy{ObjectMeta: named("p")}, `{"spec":{"callerHeader":true}}`)
	merge(&mcs.ServiceExport{ObjectMeta: named("cart")}, `{"metadata":{"annotations":{"`+api.AnnotationHTTP+`":"`+api.HTTPPassthrough+`"}}}`)
	s.awaitExport("cart", api.ReasonCallerHeaderUnsupported)
}

func (s *scene) aFirstRefusedPolicyLeavesNothingOpen() {
	p := s.allow(api.ReasonUnknownCluster, []string{"checkout"}, "eu-wset")
	controllertest.Want(s.t, p.Status.Conditions, api.ConditionAccepted, metav1.ConditionFalse, api.ReasonUnknownCluster, "no cluster eu-wset", "known: eu-west, us-east")
	s.awaitAdmitted("checkout")
	s.awaitAdmitted("cart", "eu-west", "us-east")
	s.awaitExport("checkout", api.ReasonPolicyRefused)
	s.awaitImport(false)
	controllertest.Await(s.t, "a warning", func() bool {
		var list eventsv1.EventList
		return s.kube.List(s.t.Context(), &list) == nil && slices.ContainsFunc(list.Items, func(e eventsv1.Event) bool {
			return e.Regarding.UID == p.UID && e.Type == corev1.EventTypeWarning && e.Reason == api.ReasonUnknownCluster
		})
	})

	s.allow(api.ReasonAccepted, []string{"checkout"}, "us-east", "eu-west")
	s.awaitExport("checkout", api.ReasonEnforced)
	s.awaitImport(true)
}

func (s *scene) anEditWithAnUnknownNameStillRemovesACaller() {
	p := s.allow(api.ReasonUnknownCluster, []string{"checkout", "cart"}, "us-east", "ap-south")
	controllertest.Want(s.t, p.Status.Conditions, api.ConditionAccepted, metav1.ConditionFalse, api.ReasonUnknownCluster, "no cluster ap-south", "applies as written")
	s.awaitExport("cart", api.ReasonPolicyRefused)
	s.restart()
	if old, added := s.admitted("checkout"), s.admitted("cart"); len(old) != 1 || len(added) != 1 {
		s.t.Errorf("after a restart checkout admits %v, and cart %v", old, added)
	}
}

func (s *scene) aClusterThatLeftFreezesNothing() {
	apSouth := s.store.Member("ap-south", "ap")
	s.awaitPolicy(api.ConditionAccepted, api.ReasonAccepted)
	s.awaitAdmitted("checkout", "us-east")
	if err := apSouth.Unregister(s.t.Context()); err != nil {
		s.t.Fatal(err)
	}
	s.awaitPolicy(api.ConditionResolvedRefs, api.ReasonUnknownCluster)
	s.allow(api.ReasonAccepted, []string{"checkout", "chekout"}, "eu-west", "ap-south")
	s.awaitPolicy(api.ConditionResolvedRefs, api.ReasonTargetNotFound)
	s.awaitAdmitted("checkout", "eu-west")
	s.awaitImport(false)
	s.awaitExport("cart", "")
	controllertest.Await(s.t, "cart's audience to go", func() bool { return s.published("cart") == nil })
}

func (s *scene) withoutTheRightToListRulesFailClosed() {
	role := &rbacv1.ClusterRole{ObjectMeta: metav1.ObjectMeta{Name: "causeway-operator"}}
	controllertest.Exists(s.t, s.kube, role)
	full := role.DeepCopy().Rules
	update := func() {
		if err := s.kube.Update(s.t.Context(), role); err != nil {
			s.t.Fatal(err)
		}
	}
	for i, rule := range role.Rules {
		if at := slices.Index(rule.Resources, "accesspolicies"); at >= 0 {
			role.Rules[i].Resources[at] = "nothing"
		}
	}
	update()
	s.restart()
	s.awaitExport("checkout", api.ReasonPoliciesUnreadable)
	if guarded, open := s.admitted("checkout"), s.admitted("cart"); len(guarded) != 0 || len(open) != 2 || !s.published("checkout").Admits("eu-west") {
		s.t.Errorf("checkout admits %v and has the audience %+v; cart admits %v", guarded, s.published("checkout"), open)
	}
	role.Rules = full
	update()
	s.awaitAdmitted("checkout", "eu-west")
}

func (s *scene) theDefaultDecidesWithoutAPolicy() {
	controllertest.Delete(s.t, s.kube, &api.AccessPolicy{ObjectMeta: named("p")})
	s.awaitExport("checkout", "")
	s.awaitImport(true)
	s.configure(func(settings *engine.Settings) { settings.DenyByDefault = true })
	s.awaitExport("checkout", api.ReasonDefaultDeny)
	s.awaitImport(false)

	s.t.Log("A sync has given a Service the selector back that `bind --always` had moved.")
	spec := corev1.ServiceSpec{Selector: map[string]string{"app": "ledger"}, Ports: []corev1.ServicePort{{Port: 5432}}}
	holder, export := &corev1.Service{ObjectMeta: named("ledger-pods"), Spec: spec}, &mcs.ServiceExport{ObjectMeta: named("ledger")}
	holder.Annotations, export.Annotations = map[string]string{boundservice.AnnotationPodsOf: "ledger"}, map[string]string{api.AnnotationEndpointsFrom: "ledger-pods"}
	for _, o := range []client.Object{holder, &corev1.Service{ObjectMeta: named("ledger"), Spec: *spec.DeepCopy()}, export} {
		controllertest.Create(s.t, s.kube, o)
	}
	s.awaitExport("ledger", api.ReasonBoundSelector)

	_, err := s.euWest.PutExport(s.t.Context(), federation.Export{
		Cluster: "eu-west", Service: serviceName("checkout"), Ports: []federation.ExportedPort{{Name: "admin", Port: 81, Protocol: federation.TCP}},
	})
	if err != nil {
		s.t.Fatal(err)
	}
	controllertest.Await(s.t, "an import of the open export alone", func() bool {
		i := &mcs.ServiceImport{ObjectMeta: named("checkout")}
		return controllertest.Exists(s.t, s.kube, i) && len(i.Spec.Ports) == 1 && slices.Equal(i.Status.Clusters, []mcs.ClusterStatus{{Cluster: "eu-west"}})
	})
}

func (s *scene) guardedPodsAreNotImportedAtTheirOwnAddresses() {
	const podAddress = "192.0.2.1"
	s.configure(func(settings *engine.Settings) { settings.FlatPodNetwork = true })
	s.export("db", corev1.ClusterIPNone)
	slice := &discoveryv1.EndpointSlice{
		ObjectMeta: named("db"), AddressType: discoveryv1.AddressTypeIPv4, Endpoints: []discoveryv1.Endpoint{{Addresses: []string{podAddress}}},
		Ports: []discoveryv1.EndpointPort{{Name: ptr.To("http"), Port: ptr.To[int32](80)}},
	}
	slice.Labels = map[string]string{discoveryv1.LabelServiceName: "db"}
	controllertest.Create(s.t, s.kube, slice)
	awaitDNS := func(direct bool) {
		controllertest.Await(s.t, "the pod's address in DNS", func() bool {
			var list discoveryv1.EndpointSliceList
			err := s.kube.List(s.t.Context(), &list, client.MatchingLabels{mcs.LabelServiceName: "db"})
			return err == nil && len(list.Items) == 1 && len(list.Items[0].Endpoints) == 1 && (list.Items[0].Endpoints[0].Addresses[0] == podAddress) == direct
		})
	}
	awaitDNS(true)
	s.allow(api.ReasonAccepted, nil, "*")
	s.awaitExport("db", api.ReasonFlatPodNetwork)
	awaitDNS(false)
}
