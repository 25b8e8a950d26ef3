// Package servicebind binds a Service to an import, and undoes that. It is behind `causewayctl bind`, `unbind` and `bypass`.
//
// It owns the order of the steps, in which the Service has endpoints throughout. It leaves it to the operator to
// write slices. Any goroutine may call it, and a call that was interrupted can be repeated.
//
// Invariants:
//  1. It refuses before its first write.
//  2. Of a Service's Endpoints and slices, it deletes only those that Kubernetes or Causeway has made.
//  3. It leaves no selector beside an active cluster that was not there before, unless it is forced.
//  4. Unbind and Bypass need no operator and no gateway.
package servicebind

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	corev1 "k8s.io/api/core/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/sets"
	"k8s.io/apimachinery/pkg/util/validation"
	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/utils/ptr"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/tenantlabels"
	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
	"github.com/causeway-mesh/causeway/controllers/service/serviceimport"
	"github.com/causeway-mesh/causeway/federation"
)

var errNotInstalled = errors.New("this cluster has no ServiceImports, so Causeway is not installed: check --context")

// Options say how to bind.
type Options struct {
	// Import is its name; empty is the Service's.
	Import string
	// Always moves the Service's selector to another Service, so that all calls take the gateways.
	Always bool
}

// binder works on one Service.
type binder struct {
	kube    client.Client
	key     client.ObjectKey
	service *corev1.Service
}

// Bind binds a Service to an import, and creates the Service if it is missing. It returns a message that tells the user
// where calls go now.
func Bind(ctx context.Context, kube client.Client, key client.ObjectKey, o Options) (string, error) {
	b, name := binder{kube: kube, key: key, service: &corev1.Service{}}, cmp.Or(o.Import, key.Name)
	imported, err := b.imported(ctx, name)
	if err != nil {
		return "", err
	}
	err = kube.Get(ctx, key, b.service)
	create := apierrors.IsNotFound(err)
	if create {
		b.service = serviceFor(key, imported)
	} else if err != nil {
		return "", fmt.Errorf("reading Service %s: %w", key, err)
	}
	before := b.service.DeepCopy()
	move, err := b.prepareBinding(ctx, name, imported, o.Always)
	if err != nil {
		return "", err
	}
	if create {
		err = kube.Create(ctx, b.service)
	} else {
		err = kube.Patch(ctx, b.service, client.MergeFrom(before))
	}
	if err != nil {
		return "", fmt.Errorf("writing Service %s: %w", key, err)
	}
	if err := b.await(ctx, "the operator has not bound it; see `causewayctl check`", b.key, func(e endpoints) bool { return e.imported == name }); err != nil {
		return "", err
	}
	if move {
		if err := b.moveSelector(ctx, boundservice.Fenced(imported)); err != nil {
			return "", err
		}
	}
	if boundservice.SelectsPods(b.service) {
		return fmt.Sprintf("%s is bound to the import %s: calls go there while none of its own pods is ready. "+
			"They return as soon as one is, even under manual failback, unless you add --always", key, name) + b.balancerNote(ctx), nil
	}
	return b.describeFullBinding(name, imported, move), b.settle(ctx)
}

// prepareBinding annotates the Service in memory, or refuses the binding. It writes nothing (invariant 1).
// move is true if the selector must then move to another Service.
func (b binder) prepareBinding(ctx context.Context, name string, imported *mcs.ServiceImport, always bool) (move bool, err error) {
	if metav1.HasAnnotation(b.service.ObjectMeta, boundservice.AnnotationBypass) {
		return false, fmt.Errorf("%s is not changed, because it is bypassed: run `causewayctl bypass %[1]s --undo --yes` first", b.key)
	}
	metav1.SetMetaDataAnnotation(&b.service.ObjectMeta, api.AnnotationImport, name)
	if reason, cause, remedy := serviceimport.BindingFault(b.service, imported); reason != "" {
		return false, fmt.Errorf("%s is not bound, because %s: %s", b.key, cause, remedy)
	}
	if always {
		if move, err = b.hasSelectorToMove(ctx); err != nil {
			return false, err
		}
	}
	if err := b.mayBind(ctx, imported, move); err != nil {
		return false, fmt.Errorf("%s is not changed, because %w", b.key, err)
	}
	delete(b.service.Annotations, boundservice.AnnotationMoving)
	if move && boundservice.SelectsPods(b.service) {
		b.service.Annotations[boundservice.AnnotationMoving] = "true"
	}
	return move, nil
}

func (b binder) hasSelectorToMove(ctx context.Context) (bool, error) {
	if boundservice.Selector(b.service) == nil {
		return false, nil
	}
	if !boundservice.Guarded(b.service) {
		return true, nil
	}
	// A guarded selector was moved before. If the Service that received it still exists, it may have a newer one.
	pods, err := b.source(ctx)
	return pods == nil, err
}

// describeFullBinding is the message for a Service whose calls now all go through the gateways.
func (b binder) describeFullBinding(name string, imported *mcs.ServiceImport, moved bool) string {
	text := fmt.Sprintf("%s is bound to the import %s: all calls go there, and follow its policies", b.key, name)
	if moved && len(b.service.Labels) > 0 {
		text += fmt.Sprintf(". Monitors find its pods under %s, which has its labels: see docs/reference/names.md#monitors-and-load-balancers", b.podsKey().Name)
	}
	if boundservice.Fenced(imported) && moved {
		text += ". Connections from before the binding are not fenced, and no planned promotion leaves this cluster until you " +
			boundservice.EndDirect(b.key.Namespace, serviceimport.DerivedName(federation.ServiceName{Namespace: b.key.Namespace, Name: name}))
	}
	return text
}

// mayBind refuses a binding that would lead callers past a fence, or interfere with another controller.
func (b binder) mayBind(ctx context.Context, imported *mcs.ServiceImport, move bool) error {
	stays := boundservice.SelectsPods(b.service) && !move
	if stays && !boundservice.Fenced(imported) {
		return nil
	}
	if err := b.refuseForeign(ctx, b.key); err != nil {
		return err
	}
	owner := metav1.GetControllerOf(b.service)
	switch {
	case owner != nil && (stays || move):
		return fmt.Errorf("its selector leads callers past the gateways, and the %s %s, which owns it, would put that back: %s", owner.Kind, owner.Name, ownServiceRemedy)
	case stays:
		remedy := fmt.Sprintf("run `causewayctl bind %s --always`", b.key)
		if imported.Name != b.key.Name {
			remedy = "remove the selector, or bind a Service without one"
		}
		return fmt.Errorf("the import %s has an active cluster, and the Service's selector would lead callers to its own pods, past the fence, even after a promotion: %s", imported.Name, remedy)
	case move:
		return b.mayMove(ctx, imported.Name)
	}
	return b.mayDropStale(ctx)
}

// imported returns nil if there is no such import.
func (b binder) imported(ctx context.Context, name string) (*mcs.ServiceImport, error) {
	if len(validation.IsDNS1123Label(name)) > 0 {
		return nil, fmt.Errorf("--import %.80q: give the name of a ServiceImport in the Service's own namespace", name)
	}
	var i mcs.ServiceImport
	switch err := b.kube.Get(ctx, client.ObjectKey{Namespace: b.key.Namespace, Name: name}, &i); {
	case meta.IsNoMatchError(err):
		return nil, errNotInstalled
	case err != nil:
		return nil, client.IgnoreNotFound(err)
	}
	return &i, nil
}

// serviceFor is a Service without a selector that has the carried ports of an import, which may be nil.
func serviceFor(key client.ObjectKey, i *mcs.ServiceImport) *corev1.Service {
	s := &corev1.Service{Namespace: key.Namespace, Name: key.Name}
	if i == nil {
		return s
	}
	s.Labels = tenantlabels.On(i)
	for _, p := range i.Spec.Ports {
		if p.Name == "" && len(i.Spec.Ports) > 1 {
			p.Name = fmt.Sprint("port-", p.Port)
		}
		if p.Protocol != corev1.ProtocolSCTP {
			s.Spec.Ports = append(s.Spec.Ports, corev1.ServicePort{Name: p.Name, Protocol: p.Protocol, AppProtocol: p.AppProtocol, Port: p.Port})
		}
	}
	return s
}

// export returns nil if the Service has none.
func (b binder) export(ctx context.Context) (*mcs.ServiceExport, error) {
	var export mcs.ServiceExport
	switch err := b.kube.Get(ctx, b.key, &export); {
	case apierrors.IsNotFound(err) || meta.IsNoMatchError(err):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("reading ServiceExport %s: %w", b.key, err)
	}
	return &export, nil
}

// patch changes the Service, unless a sync has done so since it was read.
func (b binder) patch(ctx context.Context, change func()) error {
	before := b.service.DeepCopy()
	change()
	if err := b.kube.Patch(ctx, b.service, client.MergeFromWithOptions(before, client.MergeFromWithOptimisticLock{})); err != nil {
		return fmt.Errorf("changing Service %s. Run the command again to go on: %w", b.key, err)
	}
	return nil
}

// letOperatorDrop is dropOurs for a user who may not delete slices.
func (b binder) letOperatorDrop(ctx context.Context) error {
	if err := b.markBypass(ctx, "true"); err != nil { // an earlier run may have left BypassEnding
		return err
	}
	return poll(ctx, "it keeps its own pods until an operator runs: see `causewayctl check`", func(ctx context.Context) (bool, error) {
		e, err := b.endpoints(ctx, b.key)
		return e.imported == "", err
	})
}

func (b binder) markBypass(ctx context.Context, state string) error {
	return b.patchBypassed(ctx, func() { b.service.Annotations[boundservice.AnnotationBypass] = state })
}

const pollEvery = 200 * time.Millisecond

func (b binder) endpoints(ctx context.Context, service client.ObjectKey) (endpoints, error) {
	var list discoveryv1.EndpointSliceList
	err := b.kube.List(ctx, &list, client.InNamespace(service.Namespace), client.MatchingLabels{discoveryv1.LabelServiceName: service.Name})
	return summarize(list.Items), err
}

func summarize(list []discoveryv1.EndpointSlice) endpoints {
	out := endpoints{all: list, pods: sets.New[string]()}
	for _, slice := range list {
		ready := sets.New[string]()
		for _, e := range slice.Endpoints {
			if ptr.Deref(e.Conditions.Ready, true) {
				ready.Insert(e.Addresses...)
			}
		}
		switch {
		case boundservice.Ours(&slice):
			out.imported, out.gatewaysReady = slice.Labels[api.AnnotationImport], out.gatewaysReady || len(ready) > 0 && slice.Labels[boundservice.LabelLocalPods] == ""
		case boundservice.FromKubernetes(&slice):
			out.kubernetes, out.pods = append(out.kubernetes, slice), out.pods.Union(ready)
		}
	}
	return out
}

func (b binder) await(ctx context.Context, otherwise string, service client.ObjectKey, done func(endpoints) bool) error {
	return poll(ctx, fmt.Sprintf("the Service %s is changed, but %s", b.key, otherwise), func(ctx context.Context) (bool, error) {
		e, err := b.endpoints(ctx, service)
		return done(e), err
	})
}

// awaitPods waits until a Service has a ready pod, unless the one that it takes over from has none either.
func (b binder) awaitPods(ctx context.Context, from, to client.ObjectKey) error {
	return poll(ctx, fmt.Sprintf("the Service %s has no ready pod, though %s has", to, from), func(ctx context.Context) (bool, error) {
		old, err := b.endpoints(ctx, from)
		if err != nil {
			return false, err
		}
		next, err := b.endpoints(ctx, to)
		return len(next.pods) > 0 || len(old.pods) == 0, err
	})
}

func poll(ctx context.Context, otherwise string, done wait.ConditionWithContextFunc) error {
	if err := wait.PollUntilContextCancel(ctx, pollEvery, true, done); err != nil {
		return fmt.Errorf("%s. Run the command again to go on: %w", otherwise, err)
	}
	return nil
}
