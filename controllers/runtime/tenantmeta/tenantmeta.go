// Package tenantmeta applies the setting of controllers/runtime/tenantlabels for the controllers, with the labels of an object's namespace.
//
// It only reads. Any goroutine may call it.
package tenantmeta

import (
	"context"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/controllers/runtime/tenantlabels"
)

// Apply gives o the labels of a setting, which may be nil. It reads o's namespace only to copy from it.
func Apply(ctx context.Context, reader client.Reader, setting *tenantlabels.Setting, o client.Object) error {
	var namespace corev1.Namespace
	if setting.Copies() {
		if err := reader.Get(ctx, client.ObjectKey{Name: o.GetNamespace()}, &namespace); client.IgnoreNotFound(err) != nil {
			return fmt.Errorf("reading the labels of namespace %s: %w", o.GetNamespace(), err)
		}
	}
	setting.Apply(o, namespace.Labels)
	return nil
}
