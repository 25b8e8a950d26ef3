package install

import (
	"context"
	"slices"
	"time"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// lateSecret is how long after a pod its Secret must have come for a new pod to be the faster way.
// The kubelet doubles its pause between attempts to mount, so that is then at least as long again.
const lateSecret = 16 * time.Second

// remount replaces pods that have not started, and whose Secret has since been issued. It only saves
// time, so errors are ignored.
func remount(ctx context.Context, c *Cluster) {
	var pods corev1.PodList
	_ = c.kube.List(ctx, &pods, append(ofCauseway(), client.MatchingFields{"status.phase": string(corev1.PodPending)})...)
	for i := range pods.Items {
		if pod := &pods.Items[i]; pod.DeletionTimestamp == nil && unmounted(pod) && secretsCameLate(ctx, c, pod) {
			_ = c.kube.Delete(ctx, pod, client.Preconditions{ResourceVersion: &pod.ResourceVersion})
		}
	}
}

func unmounted(pod *corev1.Pod) bool {
	return slices.ContainsFunc(pod.Status.Conditions, func(c corev1.PodCondition) bool {
		return c.Type == corev1.PodReadyToStartContainers && c.Status == corev1.ConditionFalse
	})
}

// secretsCameLate reports whether all Secrets of a pod exist now, and one of them was late.
func secretsCameLate(ctx context.Context, c *Cluster, pod *corev1.Pod) (late bool) {
	for _, volume := range pod.Spec.Volumes {
		if volume.Secret == nil {
			continue
		}
		var secret corev1.Secret
		if c.kube.Get(ctx, client.ObjectKey{Namespace: namespace, Name: volume.Secret.SecretName}, &secret) != nil {
			return false
		}
		late = late || secret.CreationTimestamp.Sub(pod.CreationTimestamp.Time) >= lateSecret
	}
	return late
}
