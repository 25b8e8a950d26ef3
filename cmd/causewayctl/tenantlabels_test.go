package main

import (
	"maps"
	"testing"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client/fake"

	"github.com/causeway-mesh/causeway/controllers/runtime/tenantlabels"
)

func TestWhatACommandCreatesForATenantGetsTheClustersLabels(t *testing.T) {
	t.Parallel()
	operators := &appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Namespace: "causeway-system", Name: "causeway-operator"}}
	operators.Spec.Template.Spec.Containers = []corev1.Container{{Env: []corev1.EnvVar{
		{Name: tenantlabels.FixedVariable, Value: "team=platform,tier=1"}, {Name: tenantlabels.CopiedVariable, Value: "team"},
	}}}
	shop := &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "shop", Labels: map[string]string{"team": "shop"}}}
	kube := fake.NewClientBuilder().WithObjects(operators, shop).Build()
	for _, c := range []struct {
		name, installedIn, namespace string
		own, want                    map[string]string
	}{
		{"plain", "causeway-system", "shop", nil, map[string]string{"team": "shop", "tier": "1"}},
		{"labelled", "causeway-system", "web", map[string]string{"tier": "2"}, map[string]string{"team": "platform", "tier": "2"}},
		{"ours", "causeway-system", "causeway-system", nil, nil},
		{"unread", "elsewhere", "shop", nil, nil},
	} {
		service := &corev1.Service{ObjectMeta: metav1.ObjectMeta{Namespace: c.namespace, Name: c.name, Labels: c.own}}
		if err := (tenantClient{Client: kube, namespace: c.installedIn}).Create(t.Context(), service); err != nil || !maps.Equal(service.Labels, c.want) {
			t.Errorf("%s: got %v, %v", c.name, service.Labels, err)
		}
	}
}
