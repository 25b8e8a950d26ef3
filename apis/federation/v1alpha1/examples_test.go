package v1alpha1_test

import (
	"cmp"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/yaml"
)

var (
	yamlBlock = regexp.MustCompile("(?ms)^ *```yaml\n(.*?)^ *```")
	// A block that is no Kubernetes object begins with a comment that names its file, such as values.yaml.
	otherFile = regexp.MustCompile(`^ *# \S+[./]\S+`)
	separator = regexp.MustCompile(`(?m)^ *---\n`)
)

func TestTheAPIServerAcceptsEveryExampleOfTheReference(t *testing.T) {
	pages, _ := filepath.Glob(root + "/docs/reference/*.md")
	examples := 0
	for _, page := range pages {
		text, err := os.ReadFile(page) //nolint:gosec // the repository's own
		if err != nil {
			t.Fatal(err)
		}
		for _, block := range yamlBlock.FindAllStringSubmatch(string(text), -1) {
			for _, manifest := range separator.Split(block[1], -1) {
				examples++
				if err := tryExample(t, manifest, otherFile.MatchString(block[1])); err != nil {
					t.Errorf("%s: %v\n%s", filepath.Base(page), err, strings.TrimSpace(manifest))
				}
			}
		}
	}
	if examples == 0 {
		t.Error("no example was found")
	}
}

// tryExample creates a manifest in a strict dry run. Of another kind of file it checks only the syntax.
func tryExample(t *testing.T, manifest string, otherFile bool) error {
	var o unstructured.Unstructured
	if err := yaml.UnmarshalStrict([]byte(manifest), &o.Object); err != nil || otherFile {
		return err
	}
	if err := kube.Create(t.Context(), &corev1.Namespace{Name: cmp.Or(o.GetNamespace(), "default")}); client.IgnoreAlreadyExists(err) != nil {
		return err
	}
	return kube.Create(t.Context(), &o, client.DryRunAll, client.FieldValidation("Strict"))
}
