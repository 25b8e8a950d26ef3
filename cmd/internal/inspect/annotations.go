package inspect

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/client-go/tools/cache"
	"sigs.k8s.io/yaml"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/cmd/internal/check"
	"github.com/causeway-mesh/causeway/config"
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

func readKnownKeys() (k knownKeys, err error) {
	text, err := config.Chart.ReadFile("chart/files/annotations.yaml")
	if err := errors.Join(err, yaml.UnmarshalStrict(text, &k)); err != nil {
		return k, fmt.Errorf("reading the chart's list of annotations: %w", err)
	}
	var names []string
	for _, r := range k.Resources {
		names = slices.Concat(names, r.Annotations, r.Labels)
	}
	k.similar, err = regexp.Compile("(?i)" + strings.ReplaceAll(strings.Join(k.Patterns, "|"), "NAMES", strings.Join(names, "|")))
	return k, err
}

// missed returns the sorted keys of values that look like Causeway's, and are not known.
func (k knownKeys) missed(values map[string]string, known []string) []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(values)), func(key string) bool {
		name, ours := strings.CutPrefix(key, api.GroupName+"/")
		return ours && (slices.Contains(known, name) || slices.Contains(k.Anywhere, name)) || !k.similar.MatchString(key)
	})
}

// nearMisses leaves out a resource that the user may not list, so that the check demands no permission of its own.
func (c *Cluster) nearMisses(ctx context.Context) (out []check.NearMiss, err error) {
	keys, err := readKnownKeys()
	if err != nil {
		return nil, err
	}
	for _, r := range keys.Resources {
		objects, err := c.metadata.Resource(r.GroupVersionResource).List(ctx, metav1.ListOptions{})
		if apierrors.IsNotFound(err) || apierrors.IsForbidden(err) {
			continue
		} else if err != nil {
			return out, fmt.Errorf("listing %s: %w", r.Resource, err)
		}
		for _, o := range objects.Items {
			add := func(field string, values map[string]string, known []string) {
				for _, key := range keys.missed(values, known) {
					out = append(out, check.NearMiss{Resource: r.Resource, Object: cache.MetaObjectToName(&o).String(), Field: field, Key: key, Known: known})
				}
			}
			add("annotation", o.Annotations, r.Annotations)
			add("label", o.Labels, r.Labels)
		}
	}
	return out, nil
}
