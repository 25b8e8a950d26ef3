// Package testcrd shrinks the CustomResourceDefinitions of other projects for the API servers of tests.
//
// An API server converts and compares a whole schema several times before it serves the kind, so large schemas are most
// of the CPU time of its start. Any goroutine may call this package.
package testcrd

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"

	"k8s.io/apimachinery/pkg/util/yaml"
)

// acmeGroup has cert-manager's Orders and Challenges.
const acmeGroup = "acme.cert-manager.io"

// Shrink returns the CRDs of a manifest as a stream of JSON objects, without descriptions and without cert-manager's
// ACME, which the tests' cert-manager does not have. All else is validated and defaulted as before.
func Shrink(manifest []byte) ([]byte, error) {
	var out bytes.Buffer
	decoder, encoder := yaml.NewYAMLOrJSONDecoder(bytes.NewReader(manifest), 4096), json.NewEncoder(&out)
	for {
		var crd map[string]any
		if err := decoder.Decode(&crd); errors.Is(err, io.EOF) {
			return out.Bytes(), nil
		} else if err != nil {
			return nil, fmt.Errorf("decoding CRDs: %w", err)
		}
		spec := object(crd, "spec")
		if crd["kind"] != "CustomResourceDefinition" || spec["group"] == acmeGroup {
			continue
		}
		versions, _ := spec["versions"].([]any)
		for _, version := range versions {
			schema := object(version, "schema", "openAPIV3Schema")
			if spec["group"] == "cert-manager.io" {
				delete(object(schema, "properties", "spec", "properties"), "acme")
			}
			dropDescriptions(schema)
		}
		if err := encoder.Encode(crd); err != nil {
			return nil, fmt.Errorf("encoding CRDs: %w", err)
		}
	}
}

// dropDescriptions keeps a property that is named "description".
func dropDescriptions(schema map[string]any) {
	if schema == nil {
		return
	}
	delete(schema, "description")
	for _, property := range object(schema, "properties") {
		dropDescriptions(object(property))
	}
	dropDescriptions(object(schema, "items"))
	dropDescriptions(object(schema, "additionalProperties"))
}

// object returns the JSON object at a path below value, or nil.
func object(value any, path ...string) map[string]any {
	found, _ := value.(map[string]any)
	for _, key := range path {
		found, _ = found[key].(map[string]any)
	}
	return found
}
