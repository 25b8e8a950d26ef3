// Package replicas hands the number of gateways from a deployment tool over to an autoscaler. Kubernetes sets
// spec.replicas back to 1 when the manifest that has owned the field drops it.
//
// It has no state, and any goroutine may call it.
package replicas

import (
	"context"
	"encoding/json"
	"fmt"

	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	appsapply "k8s.io/client-go/applyconfigurations/apps/v1"
	"k8s.io/client-go/util/retry"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Keep makes the gateways' number outlast a manifest without one. It does nothing before the first installation.
func Keep(ctx context.Context, kube client.Client, namespace string) error {
	key := client.ObjectKey{Namespace: namespace, Name: "causeway-gateway"}
	err := retry.RetryOnConflict(retry.DefaultBackoff, func() error {
		var set appsv1.StatefulSet
		if err := kube.Get(ctx, key, &set); err != nil {
			return client.IgnoreNotFound(err)
		}
		if err := forgetApplied(ctx, kube, &set); err != nil {
			return err
		}
		// A server-side apply leaves a field that has a second owner.
		same := appsapply.StatefulSet(key.Name, namespace).WithResourceVersion(set.ResourceVersion).
			WithSpec(appsapply.StatefulSetSpec().WithReplicas(*set.Spec.Replicas))
		return kube.Apply(ctx, same, client.FieldOwner("causeway-keep-replicas"))
	})
	if err != nil {
		return fmt.Errorf("keeping the replicas of StatefulSet %s: %w", key, err)
	}
	return nil
}

// forgetApplied takes the number out of the record from which a client-side apply decides what to delete.
func forgetApplied(ctx context.Context, kube client.Client, set *appsv1.StatefulSet) error {
	text := set.Annotations[corev1.LastAppliedConfigAnnotation]
	if text == "" {
		return nil
	}
	var applied map[string]any
	if err := json.Unmarshal([]byte(text), &applied); err != nil {
		return fmt.Errorf("its annotation %s is damaged, remove it: %w", corev1.LastAppliedConfigAnnotation, err)
	}
	unstructured.RemoveNestedField(applied, "spec", "replicas")
	without, err := json.Marshal(applied)
	if err != nil {
		return err
	}
	before := set.DeepCopy()
	set.Annotations[corev1.LastAppliedConfigAnnotation] = string(without) + "\n" // as kubectl writes it
	return kube.Patch(ctx, set, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{}))
}
