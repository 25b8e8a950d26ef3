package servicebind

import (
	"context"
	"errors"
	"fmt"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
)

const ownServiceRemedy = "leave that as it is, and give callers a Service of your own, whose export names the other in the annotation " +
	api.AnnotationEndpointsFrom + ": " + boundservice.OwnerDocs

// inspect reads a Service's slices and its Endpoints, which are nil if there are none. It fails if another controller owns any.
func (b binder) inspect(ctx context.Context, service client.ObjectKey) (endpoints, *metav1.PartialObjectMetadata, error) {
	e, err := b.endpoints(ctx, service)
	if err != nil {
		return e, nil, fmt.Errorf("the EndpointSlices of %s cannot be read: %w", service, err)
	}
	legacy := &metav1.PartialObjectMetadata{APIVersion: "v1", Kind: "Endpoints"}
	if err := b.kube.Get(ctx, service, legacy); apierrors.IsNotFound(err) {
		legacy = nil
	} else if err != nil {
		return e, nil, fmt.Errorf("the Endpoints %s cannot be read: %w", service, err)
	}
	if what := boundservice.Foreign(legacy, e.all); what != "" {
		return e, nil, fmt.Errorf("%s: %s", what, ownServiceRemedy)
	}
	return e, legacy, nil
}

func (b binder) refuseForeign(ctx context.Context, service client.ObjectKey) error {
	_, _, err := b.inspect(ctx, service)
	return err
}

// mayDropStale refuses to delete the endpoints of a Service without a selector while its export has no others.
func (b binder) mayDropStale(ctx context.Context) error {
	export, err := b.export(ctx)
	if export == nil {
		return err
	}
	if from := export.Annotations[api.AnnotationEndpointsFrom]; from != "" && from != b.key.Name {
		return nil
	}
	if pods, _, err := b.pods(ctx); pods != nil || err != nil {
		return err
	}
	e, err := b.endpoints(ctx, b.key)
	if stale := boundservice.Bypass(e.kubernetes); stale != "" {
		return fmt.Errorf("its EndpointSlice %s is left from a selector and takes calls past the gateways, but its export has no other pods: "+
			"put the selector back and add --always, or name the Service that has the pods in the export's annotation %s", stale, api.AnnotationEndpointsFrom)
	}
	return err
}

// settle ends the binding of a Service that selects no pods: it deletes the endpoints that Kubernetes leaves behind
// when a selector is removed, and no longer updates.
func (b binder) settle(ctx context.Context) error {
	pods, err := b.source(ctx)
	if err != nil {
		return err
	}
	if pods != nil {
		if err := b.setSource(ctx, pods.Name); err != nil { // the export may have been made anew since
			return err
		}
	} else if e, err := b.endpoints(ctx, b.key); err != nil || boundservice.Bypass(e.all) == "" && !isEmptying(b.service) {
		return err
	}
	if err := b.await(ctx, "the gateways have not taken over; see `causewayctl check`", b.key, func(e endpoints) bool { return e.gatewaysReady }); err != nil {
		return err
	}
	return poll(ctx, fmt.Sprintf("%s is bound, but its old endpoints still take calls past the gateways", b.key), b.dropStale)
}

// dropStale makes one attempt, and says whether nothing was left.
func (b binder) dropStale(ctx context.Context) (done bool, err error) {
	b.service.Reset()
	if err := b.kube.Get(ctx, b.key, b.service); err != nil {
		return false, err
	}
	e, legacy, err := b.inspect(ctx, b.key)
	switch {
	case err != nil:
		return false, err
	case boundservice.SelectsPods(b.service):
		return false, errors.New("a sync has put its selector back: see docs/reference/names.md#in-manifests")
	case isEmptying(b.service):
		return b.emptyStale(ctx, e)
	case boundservice.Guarded(b.service): // Kubernetes empties them itself
		return boundservice.Bypass(e.kubernetes) == "", nil
	}
	if legacy != nil {
		legacy.TypeMeta = metav1.TypeMeta{APIVersion: "v1", Kind: "Endpoints"}
		err = b.deleteUnchanged(ctx, legacy) // first, or it is mirrored into new slices
	}
	for i := 0; err == nil && i < len(e.kubernetes); i++ {
		err = b.deleteUnchanged(ctx, &e.kubernetes[i])
	}
	if apierrors.IsForbidden(err) {
		return b.emptyStale(ctx, e)
	}
	if apierrors.IsConflict(err) {
		return false, nil
	}
	return legacy == nil && len(e.kubernetes) == 0, err
}

// emptying is the value of a guard that emptyStale has set, and that any later run may remove.
const emptying = "emptying"

func isEmptying(service *corev1.Service) bool {
	return service.Spec.Selector[api.LabelFenced] == emptying
}

func stopEmptying(service *corev1.Service) {
	if isEmptying(service) {
		service.Spec.Selector = boundservice.Selector(service)
	}
}

// emptyStale is dropStale for a user who may not delete endpoints, as with Kubernetes' roles edit and admin.
// The Service gets a selector that matches no pod until Kubernetes has emptied them.
func (b binder) emptyStale(ctx context.Context, e endpoints) (done bool, err error) {
	var legacy corev1.Endpoints //nolint:staticcheck // Kubernetes still mirrors them into slices
	if err := b.kube.Get(ctx, b.key, &legacy); client.IgnoreNotFound(err) != nil {
		return false, err
	}
	switch empty := len(legacy.Subsets) == 0 && boundservice.Bypass(e.kubernetes) == ""; {
	case empty && isEmptying(b.service):
		err = b.patch(ctx, func() { stopEmptying(b.service) })
	case empty:
		return true, nil
	case !isEmptying(b.service):
		err = b.patch(ctx, func() { b.service.Spec.Selector = map[string]string{api.LabelFenced: emptying} })
	}
	if apierrors.IsConflict(err) {
		return false, nil
	}
	return false, err
}

// deleteUnchanged fails with a conflict if somebody has written the object since it was judged.
func (b binder) deleteUnchanged(ctx context.Context, o client.Object) error {
	return client.IgnoreNotFound(b.kube.Delete(ctx, o, client.Preconditions{ResourceVersion: ptr.To(o.GetResourceVersion())}))
}
