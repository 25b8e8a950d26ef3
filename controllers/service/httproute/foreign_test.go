package httproute

import (
	"testing"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/yaml"
)

func TestOnlyRoutesThatMayBeOursAreKept(t *testing.T) {
	for text, kept := range map[string]bool{
		`spec: {parentRefs: [{name: edge}, {kind: Gateway, name: edge}]}`:                         false,
		`{spec: {parentRefs: [{name: edge}]}, status: {parents: [{controllerName: other/mesh}]}}`: false,
		`spec: {parentRefs: [{name: edge}, {kind: ServiceImport, name: checkout}]}`:               true,
		`spec: {parentRefs: [{kind: Service, name: checkout}]}`:                                   true,
		`status: {parents: [{controllerName: federation.causeway.dev/mesh}]}`:                     true,
	} {
		var raw unstructured.Unstructured
		if err := yaml.Unmarshal([]byte(text), &raw.Object); err != nil || foreign(&raw) == kept {
			t.Errorf("%s: want kept %t; %v", text, kept, err)
		}
	}
}
