package testcrd_test

import (
	"encoding/json"
	"testing"

	"github.com/google/go-cmp/cmp"
	"sigs.k8s.io/yaml"

	"github.com/causeway-mesh/causeway/internal/testcrd"
)

func TestShrinkKeepsAllButDescriptionsAndACME(t *testing.T) {
	const manifest = `
{kind: CustomResourceDefinition, spec: {group: acme.cert-manager.io}}
---
kind: CustomResourceDefinition
spec:
  group: cert-manager.io
  versions:
  - schema:
      openAPIV3Schema:
        description: An issuer.
        properties:
          spec:
            x-kubernetes-validations: [{rule: has(self.description)}]
            properties:
              acme: {type: object}
              description: {type: string, description: A text., maxLength: 1000000}
              names: {type: array, items: {type: object, description: A name., default: {description: none}}}
`
	const shrunk = `
kind: CustomResourceDefinition
spec:
  group: cert-manager.io
  versions:
  - schema:
      openAPIV3Schema:
        properties:
          spec:
            x-kubernetes-validations: [{rule: has(self.description)}]
            properties:
              description: {type: string, maxLength: 1000000}
              names: {type: array, items: {type: object, default: {description: none}}}
`
	text, err := testcrd.Shrink([]byte("# A comment.\n---" + manifest))
	if err != nil {
		t.Fatal(err)
	}
	var got, want any
	if err := json.Unmarshal(text, &got); err != nil { // it also fails for a second object
		t.Fatal(err)
	}
	if err := yaml.Unmarshal([]byte(shrunk), &want); err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}
