package tenantlabels

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
)

// Label gives o the labels of a setting, which may be nil. It reads o's namespace only to copy from it.
func Label(ctx context.Context, reader client.Reader, setting *Setting, o client.Object) error {
	var namespace corev1.Namespace
	if setting.Copies() {
		if err := reader.Get(ctx, client.ObjectKey{Name: o.GetNamespace()}, &namespace); client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("reading the labels of namespace %s: %w", o.GetNamespace(), err)
		}
	}
	setting.Apply(o, namespace.Labels)
	return nil
}
