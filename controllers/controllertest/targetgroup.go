package controllertest

import (
	"strings"
	"testing"

	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"
)

const targetGroupDefinition = `
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: targetgroupbindings.GROUP}
spec:
  group: GROUP
  scope: Namespaced
  names: {plural: targetgroupbindings, kind: TargetGroupBinding}
  versions: [{name: VERSION, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]
`

// TargetGroupBinding creates one of AWS's for a Service, and its CRD if that is missing. targetType is "ip" or "instance".
func TargetGroupBinding(t testing.TB, kube client.Client, apiVersion string, service client.ObjectKey, targetType string) client.Object {
	t.Helper()
	group, version, _ := strings.Cut(apiVersion, "/")
	var definition unstructured.Unstructured
	if err := yaml.Unmarshal([]byte(strings.NewReplacer("GROUP", group, "VERSION", version).Replace(targetGroupDefinition)), &definition.Object); err != nil {
		t.Fatal(err)
	}
	if err := kube.Create(t.Context(), &definition); client.IgnoreAlreadyExists(err) != nil {
		t.Fatal(err)
	}
	binding := &unstructured.Unstructured{Object: map[string]any{
		"apiVersion": apiVersion, "kind": "TargetGroupBinding",
		"metadata": map[string]any{"namespace": service.Namespace, "generateName": "targets-"},
		"spec":     map[string]any{"serviceRef": map[string]any{"name": service.Name}, "targetType": targetType},
	}}
	Await(t, "the kind TargetGroupBinding", func() bool {
		err := kube.Create(t.Context(), binding)
		if client.IgnoreNotFound(err) != nil && !meta.IsNoMatchError(err) {
			t.Fatal(err)
		}
		return err == nil
	})
	return binding
}
