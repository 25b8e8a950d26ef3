//go:build compat

package compat_test

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/controllers/controllertest"
)

// TestCustomResources gives a release's objects to an API server with today's CRDs.
func TestCustomResources(t *testing.T) {
	t.Parallel()
	eachRelease(t, func(t *testing.T, r release) {
		kinds := map[string]bool{}
		for _, recorded := range recordings(r.data) {
			t.Run(filepath.Base(recorded.dir), func(t *testing.T) {
				kube := apiServer(t)
				for _, o := range objects(t, recorded.dir, "resources.json") {
					kinds[o.GetKind()] = true
					report(t, resourceBreaks(t, kube, &o))
				}
			})
		}
		definitions, _ := crds(t, r.tree)
		for name, kind := range definitions {
			if strings.HasSuffix(name, " kind") && !kinds[kind] {
				t.Errorf("no %s was recorded: add one to e2e/mesh/record_test.go", kind)
			}
		}
	})
}

// kubeconfig returns a file with which a program is the administrator of an API server.
func kubeconfig(t *testing.T, s *controllertest.APIServer) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "kubeconfig")
	must(t, s.WriteKubeconfig(file))
	return file
}

// objects reads a list that kubectl wrote, without what only its own API server may set.
func objects(t *testing.T, dir, name string) []unstructured.Unstructured {
	t.Helper()
	var list unstructured.UnstructuredList
	must(t, json.Unmarshal(read(t, dir, name), &list))
	for _, o := range list.Items {
		for _, field := range []string{"resourceVersion", "uid", "creationTimestamp", "generation", "managedFields"} {
			unstructured.RemoveNestedField(o.Object, "metadata", field)
		}
	}
	return list.Items
}

// resourceBreaks stores an object with its status, reads it into today's Go type, and lists
// what was refused or lost on the way.
func resourceBreaks(t *testing.T, kube client.Client, was *unstructured.Unstructured) []string {
	t.Helper()
	name := was.GetKind() + " " + was.GetName()
	if namespace := was.GetNamespace(); namespace != "" {
		ensureNamespace(t, kube, namespace)
	}
	o := was.DeepCopy()
	err := kube.Create(t.Context(), o)
	if status, ok := was.Object["status"]; ok && err == nil {
		o.Object["status"] = status
		err = kube.Status().Update(t.Context(), o)
	}
	if err != nil {
		return []string{fmt.Sprintf("%s is refused: %v", name, err)}
	}
	typed, err := kube.Scheme().New(was.GroupVersionKind())
	must(t, err)
	must(t, runtime.DefaultUnstructuredConverter.FromUnstructured(o.Object, typed))
	now, err := runtime.DefaultUnstructuredConverter.ToUnstructured(typed)
	must(t, err)
	return lost(objectFacts(name, was.Object), objectFacts(name, now))
}

// objectFacts spells durations as Go does: "2h" comes back as "2h0m0s".
func objectFacts(name string, object map[string]any) facts {
	f := facts{}
	for path, value := range factsOf(object) {
		if d, err := time.ParseDuration(value); err == nil {
			value = d.String()
		}
		f[name+path] = value
	}
	return f
}

func TestResourceBreaksAreCaught(t *testing.T) {
	kube := apiServer(t)
	drain := func(name, rest string) *unstructured.Unstructured {
		return &unstructured.Unstructured{Object: parse(t, []byte("{apiVersion: federation.causeway.dev/v1alpha1, kind: Drain, metadata: {name: "+name+"}, "+rest+"}"))}
	}
	wantBreaks(t, resourceBreaks(t, kube, drain("whole", "spec: {cluster: a, by: test, for: 2h}")))
	wantBreaks(t, resourceBreaks(t, kube, drain("refused", "spec: {by: test}")), "Drain refused is refused")
	wantBreaks(t, resourceBreaks(t, kube, drain("pruned", "spec: {cluster: a, by: test}, status: {dropped: a}")), "[status][dropped] is gone")
}
