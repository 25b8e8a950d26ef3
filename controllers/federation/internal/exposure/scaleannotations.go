package exposure

import (
	"context"
	"encoding/json"
	"maps"
	"slices"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// dropAnnotations deletes from scaled the annotations that the operator has copied, and that no model has any more.
// One on which the models only disagree stays, because an upgrade changes them one by one.
func (g *Gateways) dropAnnotations(ctx context.Context, scaled *corev1.Service, models []corev1.Service) error {
	extra := slices.DeleteFunc(slices.Collect(maps.Keys(scaled.Annotations)), func(key string) bool {
		return slices.ContainsFunc(models, func(s corev1.Service) bool { return metav1.HasAnnotation(s.ObjectMeta, key) })
	})
	if len(extra) == 0 {
		return nil
	}
	var live corev1.Service // the cache has no managed fields
	if err := g.reader.Get(ctx, client.ObjectKeyFromObject(scaled), &live); err != nil {
		return client.IgnoreNotFound(err)
	}
	for _, manager := range live.ManagedFields {
		var owned struct {
			Metadata struct {
				Labels      map[string]struct{} `json:"f:labels"`
				Annotations map[string]struct{} `json:"f:annotations"`
			} `json:"f:metadata"`
		}
		if fields, err := json.Marshal(manager.FieldsV1); err != nil || json.Unmarshal(fields, &owned) != nil {
			continue
		}
		_, operator := owned.Metadata.Labels["f:"+labelScaled]
		for _, key := range extra {
			if _, copied := owned.Metadata.Annotations["f:"+key]; operator && copied {
				delete(scaled.Annotations, key)
			}
		}
	}
	return nil
}
