package cleanup

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
)

// boundService names a Service that reaches even this cluster's own pods only through the gateways, and
// would lead nowhere without Causeway; "" if there is none.
func (r run) boundService(ctx context.Context) (why string, err error) {
	through := map[client.ObjectKey]bool{}
	err = r.each(ctx, &mcs.ServiceExportList{}, func(export client.Object) error {
		if export.GetAnnotations()[api.AnnotationEndpointsFrom] != "" {
			through[client.ObjectKeyFromObject(export)] = true
		}
		return nil
	})
	err = errors.Join(err, r.each(ctx, &corev1.ServiceList{}, func(pods client.Object) error {
		if name := pods.GetAnnotations()[boundservice.AnnotationPodsOf]; name+boundservice.PodsSuffix == pods.GetName() { // its export needs no annotation
			through[client.ObjectKey{Namespace: pods.GetNamespace(), Name: name}] = true
		}
		return nil
	}))
	for key := range through {
		var service corev1.Service
		if err := r.client.Get(ctx, key, &service); client.IgnoreNotFound(err) != nil {
			return "", fmt.Errorf("reading the Service %s: %w", key, err)
		}
		if service.Annotations[api.AnnotationImport] != "" && !boundservice.SelectsPods(&service) {
			return fmt.Sprintf("the Service %s reaches its pods only through the gateways. Run `causewayctl unbind %[1]s`, or give it its selector back", key), nil
		}
	}
	return "", err
}
