package policy

import (
	"testing"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/federation"
)

func TestARefusedPromotionNeverHappensByItself(t *testing.T) {
	annotate := func(r *rig, on bool) {
		r.edit("db", func(p *api.RoutingPolicy) {
			if p.Annotations = nil; on {
				p.Annotations = map[string]string{api.AnnotationRolloutUndo: "nonsense"}
			}
		})
	}
	for name, disturb := range map[string]func(r *rig, f *fake, on bool){
		"a new leader has not read the store": func(_ *rig, f *fake, on bool) { f.view.StoreSynced = !on },
		"no MeshFederation is in force":       func(_ *rig, f *fake, on bool) { f.view.Configured = !on },
		"the cluster is no author":            func(_ *rig, f *fake, on bool) { f.view.NoAuthor = on },
		"an annotation is invalid":            func(r *rig, _ *fake, on bool) { annotate(r, on) },
	} {
		t.Run(name, func(t *testing.T) {
			f := newFake()
			r := newRig(t, f)
			for i := range f.view.Members {
				f.view.Members[i].Present = true
			}
			service := federation.ServiceName{Namespace: r.namespace, Name: "db"}
			f.view.Exports = map[federation.ServiceName][]federation.Export{service: {{Cluster: "us-east"}}}
			expect := func(status metav1.ConditionStatus, reason string, active federation.ClusterName) {
				t.Helper()
				r.want("db", api.ConditionAccepted, status, reason)
				if got := f.view.Policies[0].Active.Cluster; got != active {
					t.Fatalf("the active cluster is %s, want %s", got, active)
				}
			}
			controllertest.Create(t, kube, &api.RoutingPolicy{
				ObjectMeta: metav1.ObjectMeta{Namespace: r.namespace, Name: "db"},
				Spec:       api.RoutingPolicySpec{TargetRefs: []api.LocalPolicyTargetReference{{Name: "db"}}, Active: &api.ActiveCluster{Cluster: "us-east"}},
			})
			expect(metav1.ConditionTrue, api.ReasonAccepted, "us-east")
			r.edit("db", func(p *api.RoutingPolicy) { p.Spec.Active.Cluster, p.Spec.Active.Promotion = "us-west", 2 })
			expect(metav1.ConditionFalse, api.ReasonNotPromoted, "us-east")

			f.view.Exports[service] = append(f.view.Exports[service], federation.Export{Cluster: "us-west"})
			disturb(r, f, true)
			r.reconcile("db")
			disturb(r, f, false)
			expect(metav1.ConditionFalse, api.ReasonNotPromoted, "us-east")

			r.edit("db", func(p *api.RoutingPolicy) { p.Spec.Active.Paused = true })
			expect(metav1.ConditionTrue, api.ReasonAccepted, "us-west")
		})
	}
}
