package binding

import (
	"context"
	"fmt"
	"time"

	"golang.org/x/time/rate"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/labels"
	"sigs.k8s.io/controller-runtime/pkg/client"
	mcs "sigs.k8s.io/mcs-api/pkg/apis/v1beta1"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/applied"
	"github.com/causeway-mesh/causeway/controllers/service/boundservice"
)

// A forced server-side apply takes the guard away, and a tool that repairs drift does so again at once. So a
// Service is guarded guardBurst times without delay, and then once in guardEvery.
const (
	guardBurst = 5
	guardEvery = 30 * time.Second
)

// reasonChanged is that of the events on a Service whose manifests have undone `bind --always`.
const reasonChanged = "BindingChanged"

// followSelector copies a selector that a sync has put back to the Service that `bind --always` has moved it to, so that
// the export has the pods that the manifests name. It says whether that command has finished its work on the Service.
func (c *Controller) followSelector(ctx context.Context, service *corev1.Service) (moved bool, err error) {
	var pods corev1.Service
	err = c.client.Get(ctx, client.ObjectKey{Namespace: service.Namespace, Name: service.Name + boundservice.PodsSuffix}, &pods)
	if err != nil || !boundservice.HoldsSelector(&pods, service.Name) {
		return false, client.IgnoreNotFound(err)
	}
	_, moving := service.Annotations[boundservice.AnnotationMoving]
	next := pods.DeepCopy()
	if boundservice.CopyDiscovery(next, service); boundservice.HasNewerSelector(service, &pods) {
		boundservice.CopySelector(next, service)
	}
	if equality.Semantic.DeepEqual(next, &pods) {
		return !moving, nil
	}
	if adopted, err := c.inManifests(ctx, client.ObjectKeyFromObject(&pods)); adopted || err != nil {
		return !moving, client.IgnoreNotFound(err)
	}
	if err := c.client.Patch(ctx, next, client.MergeFrom(&pods)); err != nil {
		return !moving, client.IgnoreNotFound(fmt.Errorf("copying the selector to Service %s: %w", pods.Name, err))
	}
	if equality.Semantic.DeepEqual(next.Spec, pods.Spec) {
		return !moving, nil
	}
	c.events.Eventf(service, nil, corev1.EventTypeNormal, "SelectorCopied", "Bind",
		"the Service's selector or ports have changed: %s, from which the export takes its pods, now selects %.700s", pods.Name, labels.Set(next.Spec.Selector).String())
	return !moving, nil
}

// followSource keeps the selector that a bypassed Service has borrowed equal to that of its source. It updates service.
func (c *Controller) followSource(ctx context.Context, service *corev1.Service) error {
	imported := service.Annotations[api.AnnotationImport]
	if imported == "" || boundservice.BorrowedSelector(service) == nil {
		return nil
	}
	source, _, err := c.localSource(ctx, service.Namespace, imported)
	if source == nil || source.Name == service.Name || !boundservice.SelectsPods(source) {
		return err
	}
	next := service.DeepCopy()
	if boundservice.Borrow(next, source); boundservice.Guarded(service) {
		boundservice.Guard(next)
	}
	// What a sync has written stays. It counts as borrowed again once the source agrees with it.
	follows, agrees := boundservice.FollowsSource(service), equality.Semantic.DeepEqual(next.Spec, service.Spec)
	if follows && !agrees || agrees && !follows {
		_, err = c.replace(ctx, service, next)
	}
	return err
}

// inManifests says whether Git or Helm has taken a Service over. Its manifest then says which pods serve, and what is left in
// the bound Service's selector is outdated: a server-side apply does not remove a selector that holds the guard.
func (c *Controller) inManifests(ctx context.Context, key client.ObjectKey) (bool, error) {
	var s corev1.Service
	if err := c.reader.Get(ctx, key, &s); err != nil {
		return false, err
	}
	return applied.FromManifest(s.ObjectMeta), nil
}

// guardSelector keeps a Service whose selector was moved from selecting pods past a fence, and takes the guard from one
// that is no longer bound. It updates service, and returns when to try again; 0 is no need.
func (c *Controller) guardSelector(ctx context.Context, service *corev1.Service, imported *mcs.ServiceImport, moved bool) (time.Duration, error) {
	_, bound := service.Annotations[api.AnnotationImport]
	_, borrowed := service.Annotations[boundservice.AnnotationBorrowed] // a new fence ends a bypass
	next := service.DeepCopy()
	switch guarded := boundservice.Guarded(service); {
	case guarded && !bound:
		next.Spec.Selector = boundservice.Selector(service)
		_, err := c.replace(ctx, service, next)
		return 0, err
	case guarded || !boundservice.Fenced(imported) || !borrowed && (!moved || imported.Name != service.Name):
		return 0, nil
	}
	limiter, putBack := c.limiter(client.ObjectKeyFromObject(service)), boundservice.SelectsPods(service)
	if tokens := limiter.Tokens(); tokens < 1 {
		return time.Duration((1-tokens)*float64(guardEvery)) + time.Millisecond, nil
	}
	boundservice.Guard(next)
	if written, err := c.replace(ctx, service, next); !written {
		return 0, err
	}
	if limiter.Allow(); putBack {
		c.events.Eventf(service, nil, corev1.EventTypeWarning, reasonChanged, "Bind",
			"the Service got a selector again, which leads callers past the fence of the active cluster, so the operator has added %s to it. "+
				"Connections made in between are not fenced. Move the selector in the manifests: docs/reference/names.md#in-manifests", api.LabelFenced)
	}
	return 0, nil
}

// replace writes next and copies it to service, unless the Service has changed since it was read: the watch then brings the new one.
func (c *Controller) replace(ctx context.Context, service, next *corev1.Service) (written bool, err error) {
	switch err := c.client.Patch(ctx, next, client.MergeFromWithOptions(service, client.MergeFromWithOptimisticLock{})); {
	case apierrors.IsConflict(err) || apierrors.IsNotFound(err):
		return false, nil
	case err != nil:
		return false, fmt.Errorf("changing the selector of Service %s: %w", service.Name, err)
	}
	*service = *next
	return true, nil
}

func (c *Controller) limiter(service client.ObjectKey) *rate.Limiter {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.guards[service] == nil {
		c.guards[service] = rate.NewLimiter(rate.Every(guardEvery), guardBurst)
	}
	return c.guards[service]
}
