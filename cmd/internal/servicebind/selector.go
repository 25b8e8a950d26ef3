package servicebind

import (
	"context"
	"errors"
	"fmt"
	"maps"

	corev1 "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/validation"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller/controllerutil"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
)

func (b binder) podsKey() client.ObjectKey {
	return client.ObjectKey{Namespace: b.key.Namespace, Name: b.key.Name + boundservice.PodsSuffix}
}

// pods returns the Service that holds the selector; nil if there is none. taken says that its name is somebody else's.
func (b binder) pods(ctx context.Context) (pods *corev1.Service, taken bool, err error) {
	pods = &corev1.Service{}
	if err := b.kube.Get(ctx, b.podsKey(), pods); err != nil {
		return nil, false, client.IgnoreNotFound(err)
	}
	if !boundservice.HoldsSelector(pods, b.key.Name) {
		return nil, true, nil
	}
	return pods, false, nil
}

// mayMove refuses what would leave the Service's pods without calls.
func (b binder) mayMove(ctx context.Context, imported string) error {
	if imported != b.key.Name {
		return errors.New("--always would cut its pods off, which do not serve that import: leave out --always, or remove the selector yourself")
	}
	if b.service.Spec.Type != corev1.ServiceTypeClusterIP {
		return fmt.Errorf("clients of a %s Service come from a node's address, which the gateways' NetworkPolicy does not admit by default: "+
			"give them a Service of their own, or see docs/reference/names.md#in-manifests", b.service.Spec.Type)
	}
	if err := b.refuseBalancer(ctx); err != nil {
		return err
	}
	export, err := b.export(ctx)
	if err != nil {
		return err
	}
	if export == nil {
		return fmt.Errorf("--always would cut its pods off, which are not exported: run `causewayctl export %s` first", b.key)
	}
	if !meta.IsStatusConditionTrue(export.Status.Conditions, string(mcs.ServiceExportConditionReady)) {
		return fmt.Errorf("--always would cut its pods off, whose export is not Ready: run `causewayctl export %s` to see why", b.key)
	}
	_, taken, err := b.pods(ctx)
	name, from := b.podsKey().Name, export.Annotations[api.AnnotationEndpointsFrom]
	if taken || len(name) > validation.DNS1035LabelMaxLength || from != "" && from != name {
		return fmt.Errorf("a Service %s cannot take over its selector: give that to a Service of yours, and name that in the ServiceExport's annotation %s", name, api.AnnotationEndpointsFrom)
	}
	if err != nil {
		return err
	}
	return b.refuseForeign(ctx, b.podsKey())
}

// moveSelector gives the selector to a second Service, from which the export takes its pods. Beside an active
// cluster the Service keeps it with a guard, so that no sync can put it back before the operator notices.
func (b binder) moveSelector(ctx context.Context, fenced bool) error {
	spec := &b.service.Spec
	pods := &corev1.Service{Namespace: b.key.Namespace, Name: b.podsKey().Name}
	_, err := controllerutil.CreateOrPatch(ctx, b.kube, pods, func() error {
		metav1.SetMetaDataAnnotation(&pods.ObjectMeta, boundservice.AnnotationPodsOf, b.key.Name)
		boundservice.CopySelector(pods, b.service)
		boundservice.CopyDiscovery(pods, b.service)
		pods.Spec.IPFamilyPolicy, pods.Spec.IPFamilies = spec.IPFamilyPolicy, spec.IPFamilies
		return nil
	})
	if err != nil {
		return fmt.Errorf("creating Service %s: %w", b.podsKey(), err)
	}
	if err := b.awaitPods(ctx, b.key, b.podsKey()); err != nil {
		return err
	}
	if err := b.setSource(ctx, pods.Name); err != nil {
		return err
	}
	return b.patch(ctx, func() {
		if delete(b.service.Annotations, boundservice.AnnotationMoving); fenced {
			boundservice.Guard(b.service)
		} else {
			spec.Selector = nil
		}
	})
}

// source returns the Service from which a bound one's export takes its pods, whoever has made it; nil if there is none.
func (b binder) source(ctx context.Context) (*corev1.Service, error) {
	if pods, _, err := b.pods(ctx); pods != nil || err != nil {
		return pods, err
	}
	export, err := b.export(ctx)
	if export == nil {
		return nil, err
	}
	name, pods := export.Annotations[api.AnnotationEndpointsFrom], &corev1.Service{}
	if _, bound := b.service.Annotations[api.AnnotationImport]; !bound || len(validation.IsDNS1123Label(name)) > 0 || name == b.key.Name {
		return nil, nil
	}
	if err := b.kube.Get(ctx, client.ObjectKey{Namespace: b.key.Namespace, Name: name}, pods); err != nil || len(pods.Spec.Selector) == 0 {
		return nil, client.IgnoreNotFound(err)
	}
	return pods, nil
}

// setSource names the Service from which the export, if there is one, takes its pods; "" is its own.
func (b binder) setSource(ctx context.Context, name string) error {
	export, err := b.export(ctx)
	if export == nil || export.Annotations[api.AnnotationEndpointsFrom] == name {
		return err
	}
	before := export.DeepCopy()
	if metav1.SetMetaDataAnnotation(&export.ObjectMeta, api.AnnotationEndpointsFrom, name); name == "" {
		delete(export.Annotations, api.AnnotationEndpointsFrom)
	}
	if err := b.kube.Patch(ctx, export, client.MergeFrom(before)); client.IgnoreNotFound(err) != nil {
		return fmt.Errorf("changing ServiceExport %s: %w", b.key, err)
	}
	return nil
}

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
