package main

import (
	"context"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/controllers/runtime/tenantlabels"
)

// tenantClient gives what it creates in tenants' namespaces the labels of the chart's tenantLabels, unless the object has its own.
type tenantClient struct {
	client.Client
	// namespace is Causeway's.
	namespace string
}

func (c tenantClient) Create(ctx context.Context, o client.Object, options ...client.CreateOption) error {
	if in := o.GetNamespace(); in != "" && in != c.namespace {
		if required := c.labelsIn(ctx, in); len(required) > 0 {
			o.SetLabels(labels.Merge(required, o.GetLabels()))
		}
	}
	return c.Client.Create(ctx, o, options...)
}

// labelsIn reads the setting from the operators' Deployment. A user who may not gets none, and the API server then names any label that it requires.
func (c tenantClient) labelsIn(ctx context.Context, namespace string) map[string]string {
	var operators appsv1.Deployment
	if c.Get(ctx, client.ObjectKey{Namespace: c.namespace, Name: "causeway-operator"}, &operators) != nil {
		return nil
	}
	env := map[string]string{}
	for _, container := range operators.Spec.Template.Spec.Containers {
		for _, variable := range container.Env {
			env[variable.Name] = variable.Value
		}
	}
	setting, _ := tenantlabels.FromEnv(func(name string) string { return env[name] }) // the operators report a bad one
	var tenant corev1.Namespace
	if setting.Copies() && client.IgnoreNotFound(c.Get(ctx, client.ObjectKey{Name: namespace}, &tenant)) != nil {
		return nil
	}
	return setting.In(tenant.Labels)
}
