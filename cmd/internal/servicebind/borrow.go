package servicebind

import (
	"context"
	"maps"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"

	"github.com/causeway-mesh/causeway/controllers/boundservice"
)

// ownsSelector says whether a Service selects pods by a selector that Bypass has not written.
func ownsSelector(service *corev1.Service) bool {
	return boundservice.SelectsPods(service) && !maps.Equal(boundservice.BorrowedSelector(service), service.Spec.Selector)
}

// patchBypassed is patch, and tries again if the operator has updated a borrowed selector meanwhile.
func (b binder) patchBypassed(ctx context.Context, change func()) error {
	err := b.patch(ctx, change)
	if !apierrors.IsConflict(err) {
		return err
	}
	if b.service.Reset(); b.kube.Get(ctx, b.key, b.service) != nil || !boundservice.Bypassed(b.service) {
		return err
	}
	return b.patch(ctx, change)
}

func forgetBypass(service *corev1.Service) {
	delete(service.Annotations, boundservice.AnnotationBypass)
	delete(service.Annotations, boundservice.AnnotationBorrowed)
}
