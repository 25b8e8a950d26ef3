package serviceimport

import (
	"context"
	"testing"

	admissionv1 "k8s.io/api/admissionregistration/v1"
	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/controllertest"
	"github.com/causeway-mesh/causeway/controllers/runtime/tenantlabels"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// requireTeam makes the API server refuse a Service without the label team in the rig's namespace.
func (r *rig) requireTeam() {
	r.t.Helper()
	name := metav1.ObjectMeta{Name: r.name.Namespace}
	services := admissionv1.NamedRuleWithOperations{RuleWithOperations: admissionv1.RuleWithOperations{
		Operations: []admissionv1.OperationType{admissionv1.Create, admissionv1.Update},
		Rule:       admissionv1.Rule{APIGroups: []string{""}, APIVersions: []string{"v1"}, Resources: []string{"services"}},
	}}
	for _, o := range []client.Object{
		&admissionv1.ValidatingAdmissionPolicy{ObjectMeta: name, Spec: admissionv1.ValidatingAdmissionPolicySpec{
			MatchConstraints: &admissionv1.MatchResources{
				ResourceRules:     []admissionv1.NamedRuleWithOperations{services},
				NamespaceSelector: &metav1.LabelSelector{MatchLabels: map[string]string{corev1.LabelMetadataName: r.name.Namespace}},
			},
			Validations: []admissionv1.Validation{{Expression: `has(object.metadata.labels) && "team" in object.metadata.labels`}},
		}},
		&admissionv1.ValidatingAdmissionPolicyBinding{ObjectMeta: name, Spec: admissionv1.ValidatingAdmissionPolicyBindingSpec{
			PolicyName: name.Name, ValidationActions: []admissionv1.ValidationAction{admissionv1.Deny},
		}},
	} {
		controllertest.Create(r.t, kube, o)
		r.t.Cleanup(func() { _ = kube.Delete(context.WithoutCancel(r.t.Context()), o) })
	}
	controllertest.Await(r.t, "the admission policy", func() bool {
		probe := &corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: name.Name, Name: "probe"}, Spec: corev1.ServiceSpec{Ports: []corev1.ServicePort{{Port: 80}}}}
		return kube.Create(r.t.Context(), probe, client.DryRunAll) != nil
	})
}

// wantTeam checks the import and all that is made for it. Only the import may have the exporter's label.
func (r *rig) wantTeam(team string) {
	r.t.Helper()
	for _, list := range []client.ObjectList{&mcs.ServiceImportList{}, &corev1.ServiceList{}, &discoveryv1.EndpointSliceList{}} {
		if err := kube.List(r.t.Context(), list, client.InNamespace(r.name.Namespace)); err != nil || meta.LenList(list) == 0 {
			r.t.Fatalf("%T has %d items: %v", list, meta.LenList(list), err)
		}
		_ = meta.EachListItem(list, func(o runtime.Object) error {
			_, isImport := o.(*mcs.ServiceImport)
			if labels := o.(client.Object).GetLabels(); labels["team"] != team || (labels["tier"] != "") != isImport {
				r.t.Errorf("a %T has the labels %v, want team=%s", o, labels, team)
			}
			return nil
		})
	}
}

func TestTheImportingClustersLabelsSatisfyItsAdmissionRule(t *testing.T) {
	r := newRig(t)
	r.fake.view.Gateways = []reconcile.GatewayView{{Connected: true, GatewayReport: table.GatewayReport{Instance: "gateway-0", Local: "10.0.0.1"}}}
	r.fake.view.Exports[r.name][0].Properties = &federation.ServiceProperties{Labels: map[string]string{"team": "exporter", "tier": "gold"}}
	r.requireTeam()
	r.reconcile()
	r.want(metav1.ConditionFalse, api.ReasonWriteRefused, "tenantLabels")

	env := map[string]string{tenantlabels.FixedVariable: "team=platform", tenantlabels.CopiedVariable: "team"}
	setting, err := tenantlabels.FromEnv(func(name string) string { return env[name] })
	if err != nil {
		t.Fatal(err)
	}
	r.labels = setting
	r.reconcile()
	r.want(metav1.ConditionTrue, string(mcs.ServiceImportReasonReady))
	r.wantTeam("platform")

	namespace := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: r.name.Namespace}}
	if err := kube.Patch(t.Context(), namespace, client.RawPatch(types.MergePatchType, []byte(`{"metadata": {"labels": {"team": "shop"}}}`))); err != nil {
		t.Fatal(err)
	}
	r.reconcile()
	r.wantTeam("shop")
	written := r.wrote.Load()
	if r.reconcile(); r.wrote.Load() != written {
		t.Error("a round without a change writes")
	}
}
