package routeconformance_test

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/util/yaml"
	"sigs.k8s.io/gateway-api/conformance"
	"sigs.k8s.io/gateway-api/conformance/utils/suite"
)

const (
	mcsGroup         = "multicluster.x-k8s.io"
	importAnnotation = "federation.causeway.dev/import"
)

type object = *unstructured.Unstructured

// parse reads a stream of YAML documents, after formatting it.
func parse(t *testing.T, format string, args ...any) (objects []object) {
	t.Helper()
	for decoder := yaml.NewYAMLToJSONDecoder(strings.NewReader(fmt.Sprintf(format, args...))); ; {
		o := &unstructured.Unstructured{}
		if err := decoder.Decode(o); errors.Is(err, io.EOF) {
			return objects
		} else if err != nil {
			t.Fatal(err)
		}
		if len(o.Object) > 0 {
			objects = append(objects, o)
		}
	}
}

// upstream reads manifests of the conformance module.
func upstream(t *testing.T, paths ...string) (objects []object) {
	t.Helper()
	for _, path := range paths {
		text, err := fs.ReadFile(conformance.Manifests, path)
		require.NoError(t, err)
		objects = append(objects, parse(t, "%s", text)...)
	}
	return objects
}

// changedRoutes returns the manifests of the tests, with each route changed.
func changedRoutes(t *testing.T, tests []suite.ConformanceTest, change func(route object)) fs.FS {
	t.Helper()
	files := fstest.MapFS{}
	for _, test := range tests {
		for _, path := range test.Manifests {
			var documents [][]byte
			for _, route := range upstream(t, path) {
				change(route)
				text, err := route.MarshalJSON()
				require.NoError(t, err)
				documents = append(documents, text)
			}
			files[path] = &fstest.MapFile{Data: bytes.Join(documents, nil)}
		}
	}
	return files
}

// children returns the maps at a path, through any lists on the way. They are not copies.
func children(value any, path ...string) (found []map[string]any) {
	switch value := value.(type) {
	case []any:
		for _, item := range value {
			found = append(found, children(item, path...)...)
		}
	case map[string]any:
		if len(path) == 0 {
			return []map[string]any{value}
		}
		return children(value[path[0]], path[1:]...)
	}
	return found
}

func spec(o object) map[string]any { return children(o.Object, "spec")[0] }

func referToImport(refs ...map[string]any) {
	for _, ref := range refs {
		ref["group"], ref["kind"] = mcsGroup, "ServiceImport"
	}
}

// runProgram makes a Deployment run one replica of a program in our image.
func runProgram(deployment object, program string, c cluster) {
	spec(deployment)["replicas"] = int64(1)
	container := children(deployment.Object, "spec", "template", "spec", "containers")[0]
	env, _ := container["env"].([]any)
	container["image"], container["command"] = *image, []any{"/bin/" + program}
	container["env"] = append(env, map[string]any{"name": "CLUSTER", "value": c.name})
}

// declareProtocol gives a Service's port an appProtocol, unless it has one.
func declareProtocol(service object, number int64, protocol string) {
	for _, port := range children(service.Object, "spec", "ports") {
		if port["port"] == number && port["appProtocol"] == nil {
			port["appProtocol"] = protocol
		}
	}
}

// bound returns what `causewayctl bind --always` makes of a Service: itself without a selector, and another
// Service that selects its pods.
func bound(service object) []object {
	front, pods := service.DeepCopy(), service.DeepCopy()
	delete(spec(front), "selector")
	front.SetAnnotations(map[string]string{importAnnotation: service.GetName()})
	pods.SetName(service.GetName() + "-pods")
	return []object{front, pods}
}

// export returns the ServiceExport of a Service. That of a bound one takes the pods from its second Service.
func export(t *testing.T, service object, isBound bool) object {
	t.Helper()
	o := parse(t, "{apiVersion: %s/v1beta1, kind: ServiceExport, metadata: {namespace: %s, name: %s}}", mcsGroup, service.GetNamespace(), service.GetName())[0]
	if isBound {
		o.SetAnnotations(map[string]string{"federation.causeway.dev/endpoints-from": service.GetName() + "-pods"})
	}
	return o
}
