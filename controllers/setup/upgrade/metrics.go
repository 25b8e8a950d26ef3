package upgrade

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// successors maps each metric that is gone to the one with the same value, which the latest release has too; "" is none.
func successors() map[string]string {
	return map[string]string{
		"causeway_gossip_link_up_ratio":             "causeway_gossip_link_up_state",
		"causeway_gossip_records_count":             "causeway_gossip_records",
		"causeway_policystore_connected_ratio":      "causeway_policystore_connected_state",
		"causeway_policystore_no_space_ratio":       "causeway_policystore_no_space_state",
		"causeway_policystore_revision_count":       "causeway_policystore_revision",
		"causeway_policystore_rewound_ratio":        "causeway_policystore_rewound_state",
		"causeway_tunnel_resumptions_refused_total": "",
	}
}

var metricName = regexp.MustCompile(`[\w:]+`)

// removedMetrics finds the PrometheusRules that query a metric which is gone.
func removedMetrics(ctx context.Context, kube client.Reader) (Changes, error) {
	kind := schema.GroupVersionKind{Group: "monitoring.coreos.com", Version: "v1", Kind: "PrometheusRule"}
	var list unstructured.UnstructuredList
	list.SetGroupVersionKind(kind)
	switch err := kube.List(ctx, &list); {
	case meta.IsNoMatchError(err):
		return nil, nil
	case apierrors.IsForbidden(err):
		return Changes{{Object: "PrometheusRules", Effect: "some metrics are gone, and you may not list the rules that could use them.", Remedy: "compare them with CHANGELOG.md."}}, nil
	case err != nil:
		return nil, fmt.Errorf("listing PrometheusRules: %w", err)
	}
	var out Changes
	for i := range list.Items {
		object := &list.Items[i]
		gone := renameMetrics(object.Object["spec"])
		if len(gone) == 0 {
			continue
		}
		change := Change{
			Object: fmt.Sprintf("PrometheusRule %s/%s", object.GetNamespace(), object.GetName()),
			Effect: "its queries of " + strings.Join(slices.Sorted(maps.Keys(gone)), ", ") + " will match nothing.",
		}
		var steps []string
		for _, name := range slices.Sorted(maps.Keys(gone)) {
			if gone[name] == "" {
				steps = append(steps, "delete the query of "+name+", which was always 0")
			}
		}
		if len(steps) < len(gone) {
			var err error
			if change.Manifest, err = manifest(kind, object, object.Object["spec"]); err != nil {
				return nil, err
			}
			steps = slices.Insert(steps, 0, "apply this manifest, which has the new names")
		}
		change.Remedy = strings.Join(steps, ", and ") + "."
		out = append(out, change)
	}
	return out, nil
}

// renameMetrics gives the expressions below a node of a PrometheusRule the new names. It returns the old names that they had, with their successors.
// An expression that already has both names, as in `new or old`, goes on working and is left alone.
func renameMetrics(node any) map[string]string {
	gone := map[string]string{}
	switch node := node.(type) {
	case []any:
		for _, item := range node {
			maps.Copy(gone, renameMetrics(item))
		}
	case map[string]any:
		expr, isRule := node["expr"].(string)
		if !isRule {
			return renameMetrics(slices.Collect(maps.Values(node)))
		}
		names, next := metricName.FindAllString(expr, -1), successors()
		node["expr"] = metricName.ReplaceAllStringFunc(expr, func(name string) string {
			successor, removed := next[name]
			if !removed || slices.Contains(names, successor) {
				return name
			}
			gone[name] = successor
			return cmp.Or(successor, name)
		})
	}
	return gone
}
