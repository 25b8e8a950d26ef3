package inspect

import (
	"maps"
	"regexp"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
)

// knownKeys is the chart's files/annotations.yaml, which explains the fields.
type knownKeys struct {
	Patterns, Anywhere []string
	Resources          []struct {
		schema.GroupVersionResource
		Annotations, Labels []string
	}
	// similar matches what any of Patterns does.
	similar *regexp.Regexp
}

// missed returns the sorted keys of values that look like Causeway's, and are not known.
func (k knownKeys) missed(values map[string]string, known []string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(values)), func(key string) bool {
		name, ours := strings.CutPrefix(key, api.GroupName+"/")
		return ours && (slices.Contains(known, name) || slices.Contains(k.Anywhere, name)) || !k.similar.MatchString(key)
	})
}
