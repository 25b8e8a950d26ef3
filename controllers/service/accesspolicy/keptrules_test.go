package accesspolicy_test

import (
	"slices"
	"testing"

	corev1 "k8s.io/api/core/v1"
	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// retirement is a service in a namespace of its own, which us-east restricts and a standby exports too.
type retirement struct {
	*scene
	standby *engine.Engine
	name    federation.ServiceName
}

func (r *retirement) meta() metav1.ObjectMeta {
	return metav1.ObjectMeta{Namespace: r.name.Namespace, Name: r.name.Name}
}

func (r *retirement) must(err error) {
	r.t.Helper()
	if err != nil {
		r.t.Fatal(err)
	}
}

// begin exports the service in us-east, and then in the standby.
func (r *retirement) begin(annotations map[string]string, more ...client.Object) {
	export := &mcs.ServiceExport{ObjectMeta: r.meta()}
	export.Annotations = annotations
	service := &corev1.Service{ObjectMeta: r.meta(), Spec: corev1.ServiceSpec{Selector: map[string]string{"app": "db"}, Ports: []corev1.ServicePort{{Port: 80}}}}
	for _, o := range append(more, service, export) {
		controllertest.Create(r.t, r.kube, o)
	}
	r.awaitExports(1)
	_, err := r.standby.SetExport(r.t.Context(), federation.Export{Cluster: "us-west", Service: r.name, Ports: []federation.ExportedPort{{Port: 80, Protocol: federation.TCP}}})
	r.must(err)
	r.awaitExports(2)
	controllertest.Await(r.t, "the restriction to reach the standby", r.restricted)
}

func (r *retirement) awaitExports(n int) {
	controllertest.Await(r.t, "the exports", func() bool { return len(r.standby.View().Exports[r.name]) == n })
}

// restricted says whether the standby refuses eu-west.
func (r *retirement) restricted() bool {
	view := r.standby.View()
	return !view.Access.Rules(r.name, nil).Admits("eu-west", "") || len(routing.Rule(view.InForce(), r.name, view.Exports[r.name]).Residencies) > 0
}

func (r *retirement) unexport() {
	controllertest.Delete(r.t, r.kube, &mcs.ServiceExport{ObjectMeta: r.meta()})
	r.awaitExports(1)
}

// isKept wants the restriction to hold all the way until it is listed as kept, and to end with the last export.
func (r *retirement) isKept(title string) {
	controllertest.Await(r.t, title+" to be listed", func() bool {
		if !r.restricted() {
			r.t.Fatal("the standby admits everybody")
		}
		now, _ := r.standby.Authored()
		return slices.ContainsFunc(now.Values, func(v explain.AuthoredValue) bool { return v.Title() == r.name.Namespace+"/"+title })
	})
	controllertest.Delete(r.t, r.kube, &mcs.ServiceExport{ObjectMeta: r.meta()})
	r.must(r.standby.RemoveExport(r.t.Context(), r.name))
	controllertest.Await(r.t, "the rule to end", func() bool { return len(r.euWest.State().SharedAccess[r.name]) == 0 })
}

// awaitDecision waits until the owner has written that the standby keeps or lifts its rules.
func (r *retirement) awaitDecision() {
	controllertest.Await(r.t, "the owner's decision", func() bool {
		all := r.euWest.State().SharedAccess[r.name]
		return len(all) == 0 || all[0].Lifted || all[0].Retired || len(all[0].Deletions) > 0
	})
}

func (s *scene) restrictionsOutliveTheirObjects() {
	s.configure(func(*engine.Settings) {})
	standby, _ := controllertest.NewEngine(s.t, 1)
	s.store.Join(standby, "us-west")
	policy := func(r *retirement) client.Object {
		return &api.AccessPolicy{ObjectMeta: r.meta(), Spec: api.AccessPolicySpec{Allow: []api.AccessRule{{Clusters: []string{"us-east"}}}}}
	}
	for name, story := range map[string]func(*retirement){
		"the export goes first": func(r *retirement) {
			r.begin(nil, policy(r))
			r.unexport()
			controllertest.Delete(r.t, r.kube, policy(r))
			r.awaitDecision()
			r.isKept("Access.db")
		},
		"the policy goes first": func(r *retirement) {
			r.begin(nil, policy(r))
			controllertest.Delete(r.t, r.kube, policy(r))
			r.unexport()
			r.awaitDecision()
			r.isKept("Access.db")
		},
		"only the policy goes": func(r *retirement) {
			r.begin(nil, policy(r))
			controllertest.Delete(r.t, r.kube, policy(r))
			controllertest.Await(r.t, "the standby to open", func() bool { return !r.restricted() })
		},
		"an annotated export goes": func(r *retirement) {
			r.begin(map[string]string{api.AnnotationDeniedRegions: "eu-west"})
			r.unexport()
			r.isKept("Residency.db")
		},
		"the author's namespace goes": func(r *retirement) {
			p := federation.Policy{ID: federation.PolicyID{Origin: "us-east", Namespace: r.name.Namespace, Name: "p"}}
			p.Generation, p.Scope, p.Residency.DeniedRegions = 1, federation.ScopeNamespace, []federation.Region{"eu-west"}
			_, err := r.engine.SetPolicy(r.t.Context(), p)
			r.must(err)
			r.begin(nil)
			controllertest.Await(r.t, "a copy", func() bool { return len(r.euWest.State().SharedAccess[r.name]) > 0 })
			r.must(r.kube.Delete(r.t.Context(), &corev1.Namespace{Name: r.name.Namespace}))
			r.must(r.engine.RemovePolicy(r.t.Context(), p.ID))
			r.awaitDecision()
			r.isKept("Residency.db")
		},
	} {
		s.t.Run(name, func(t *testing.T) {
			own := *s
			own.t = t
			story(&retirement{scene: &own, standby: standby, name: federation.ServiceName{Namespace: controllertest.Namespace(t, s.kube, "bank"), Name: "db"}})
		})
	}

	s.t.Log("A NetworkPolicy closes the export. After a restart, the isolation counts as one that has lasted.")
	r := &retirement{scene: s, standby: standby, name: federation.ServiceName{Namespace: controllertest.Namespace(s.t, s.kube, "bank"), Name: "db"}}
	r.begin(nil, &networkingv1.NetworkPolicy{ObjectMeta: r.meta()})
	s.restart()
	r.unexport()
	r.awaitDecision()
	r.isKept("Access.db")
}
