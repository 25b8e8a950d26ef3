package cleanup

import (
	"errors"
	"strings"
	"testing"
	"time"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	rbacv1 "k8s.io/api/rbac/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
	"github.com/causeway-mesh/causeway/controllers/runtime/condition"
)

// guarded is cluster a of a federation with b, under the chart's admission policies.
type guarded struct {
	*testing.T
	admin, hook client.Client
	federation  *api.MeshFederation
}

func newGuarded(t *testing.T) *guarded {
	t.Helper()
	server, err := controllertest.Start(controllertest.CertManager, controllertest.Causeway, controllertest.MCS)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Stop() })
	g := &guarded{T: t, admin: server.Client}
	controllertest.Create(t, g.admin, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: api.SystemNamespace}})
	controllertest.Apply(t, g.admin, "../../../config/rbac/uninstall.yaml")
	for _, o := range rights(t) {
		controllertest.Create(t, g.admin, o)
	}
	config := rest.CopyConfig(server.Config)
	config.Impersonate.UserName = "system:serviceaccount:" + api.SystemNamespace + ":causeway-cleanup"
	if g.hook, err = client.New(config, client.Options{Scheme: g.admin.Scheme()}); err != nil {
		t.Fatal(err)
	}
	g.join()
	return g
}

func (g *guarded) join() {
	g.federation = objects("prod").federation
	g.federation.Finalizers, g.federation.Spec.Authority = nil, &api.Authority{Authors: []api.ClusterName{"a", "b"}}
	controllertest.Create(g, g.admin, g.federation)
}

// reports writes the status as an operator would. Without a reason it is a released one, which lacks the condition.
func (g *guarded) reports(reason string, members ...string) {
	s := api.MeshFederationStatus{MemberCount: int32(len(members))}
	for _, name := range members {
		s.Members = append(s.Members, api.MemberStatus{Name: name, Self: name == "a", Verdict: "Reachable"})
	}
	switch reason {
	case "":
	case api.ReasonNoDependents:
		condition.True(&s.Conditions, api.ConditionSafeToUninstall, reason, "nobody", 1)
	case api.ReasonPending:
		condition.Unknown(&s.Conditions, api.ConditionSafeToUninstall, reason, "not known", 1)
	case api.ReasonRemoved:
		condition.False(&s.Conditions, api.ConditionRegistered, reason, "removed", 1)
	default:
		condition.False(&s.Conditions, api.ConditionSafeToUninstall, reason, "b needs it", 1)
	}
	g.federation.Status = s
	if err := g.admin.Status().Update(g.Context(), g.federation); err != nil {
		g.Error(err)
	}
}

func (g *guarded) refuses(says ...string) {
	g.Helper()
	err := Run(g.Context(), g.hook, Config{Settle: time.Millisecond})
	if !errors.Is(err, ErrDependents) || !controllertest.Exists(g, g.admin, g.federation) {
		g.Fatalf("want a refusal, got %v", err)
	}
	for _, words := range says {
		if !strings.Contains(err.Error(), words) {
			g.Errorf("%q lacks %q", err, words)
		}
	}
}

// cleans runs the hook, and then joins again.
func (g *guarded) cleans(cfg Config) {
	g.Helper()
	if err := Run(g.Context(), g.hook, cfg); err != nil || controllertest.Exists(g, g.admin, g.federation) {
		g.Fatalf("the MeshFederation is not gone: %v", err)
	}
	g.join()
}

// awaitDenied waits until the deletion of each object is denied with the condition's message, or is allowed.
func (g *guarded) awaitDenied(want bool, all ...client.Object) {
	g.Helper()
	for _, o := range all {
		controllertest.Await(g, "the API server's answer for "+o.GetName(), func() bool {
			err := g.admin.Delete(g.Context(), o.DeepCopyObject().(client.Object), client.DryRunAll)
			if err != nil && (!apierrors.IsForbidden(err) || !strings.Contains(err.Error(), "b needs it. To delete it all the same, run `kubectl annotate meshfederation prod ")) {
				g.Fatalf("deleting %T %s: %v", o, o.GetName(), err)
			}
			return want == (err != nil)
		})
	}
}

func (g *guarded) create(o client.Object) client.Object {
	g.Helper()
	controllertest.Create(g, g.admin, o)
	return o
}

func (g *guarded) statefulSet(namespace, name string) client.Object {
	s := &appsv1.StatefulSet{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name}}
	s.Spec.Template.Labels = map[string]string{"app": name}
	s.Spec.Selector = &metav1.LabelSelector{MatchLabels: s.Spec.Template.Labels}
	s.Spec.Template.Spec.Containers = []corev1.Container{{Name: "main", Image: "image"}}
	return g.create(s)
}

func TestNoUninstallByAccident(t *testing.T) {
	g := newGuarded(t)
	const ns = api.SystemNamespace
	store := g.statefulSet(ns, builtinstore.Name)
	needed := []client.Object{
		g.federation, g.statefulSet(ns, "causeway-gateway"), &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: ns}},
		g.create(&rbacv1.ClusterRole{ObjectMeta: metav1.ObjectMeta{Name: "causeway-operator"}}),
		&unstructured.Unstructured{Object: map[string]any{
			"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition", "metadata": map[string]any{"name": "meshfederations.federation.causeway.dev"},
		}},
	}
	elsewhere := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: controllertest.Namespace(t, g.admin, "shop")}}

	t.Log("The API server denies deleting what the other members need, and nothing else.")
	g.reports(api.ReasonStoreVoter, "a", "b")
	g.awaitDenied(true, append(needed, store)...)
	g.awaitDenied(false, elsewhere, g.statefulSet(elsewhere.Name, "causeway-gateway"), g.statefulSet(ns, "other"))
	if err := g.admin.DeleteAllOf(t.Context(), &api.MeshFederation{}); !apierrors.IsForbidden(err) {
		t.Errorf("deleting all MeshFederations: %v", err)
	}
	g.reports(api.ReasonOnlyAuthor, "a", "b")
	g.awaitDenied(false, store)
	g.awaitDenied(true, needed...)
	for _, reason := range []string{api.ReasonNoDependents, api.ReasonPending, ""} {
		g.reports(reason, "a", "b")
		g.awaitDenied(false, needed...)
	}

	t.Log("The hook refuses too, unless it is forced or the annotation is set.")
	g.reports(api.ReasonOnlyAuthor, "a", "b")
	g.refuses("nothing was changed", "b needs it", "--force", api.AnnotationAllowUninstall)
	g.cleans(Config{Force: true})
	g.reports(api.ReasonStoreVoter, "a", "b")
	g.awaitDenied(true, store)
	g.federation.Annotations = map[string]string{api.AnnotationAllowUninstall: "true"}
	if err := g.admin.Update(t.Context(), g.federation); err != nil {
		t.Fatal(err)
	}
	g.awaitDenied(false, store)
	g.cleans(Config{})

	t.Log("A condition that lags behind the last member's leaving does not refuse, nor one that a rollback has left.")
	g.reports(api.ReasonStoreVoter, "a", "b")
	looks := 0
	lagging := &watched{Client: g.hook, patched: func(client.Object) {}, lists: func(client.ObjectList) {
		if looks++; looks == 3 {
			g.reports(api.ReasonNoDependents, "a")
		}
	}}
	if err := Run(t.Context(), lagging, Config{Settle: time.Minute}); err != nil {
		t.Fatal(err)
	}
	g.join()
	g.reports(api.ReasonStoreVoter, "a")
	g.cleans(Config{})

	t.Log("Where the operator does not say, the cluster's objects do.")
	g.reports("", "a", "b")
	g.cleans(Config{})
	g.reports("", "a", "c")
	g.refuses("is the only author, on which c depend")
	g.create(&corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: builtinstore.Name}, Data: map[string]string{"ROLE": "Founder"}})
	g.reports(api.ReasonPending, "a", "b")
	g.refuses("holds the policy store")
	g.create(&corev1.ConfigMap{
		ObjectMeta: metav1.ObjectMeta{Namespace: ns, Name: builtinstore.ConfigMapStatus},
		Data:       map[string]string{"status.json": `{"members": [{"cluster": "a"}, {"cluster": "b"}]}`},
	})
	g.reports("", "a", "b")
	g.refuses("runs a voting member", "store remove-member a")
	g.reports(api.ReasonRemoved, "a", "b")
	g.cleans(Config{})
}
