package httproute

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	gatewayapi "sigs.k8s.io/gateway-api/apis/v1"
)

// kind is HTTPRoute or GRPCRoute.
type kind string

const (
	httpKind kind = "HTTPRoute"
	grpcKind kind = "GRPCRoute"
)

func kinds() []kind { return []kind{httpKind, grpcKind} }

func (k kind) gvk() schema.GroupVersionKind {
	return schema.GroupVersion(gatewayapi.GroupVersion).WithKind(string(k))
}

// newList is untyped, so that a route which cannot be decoded does not fail the others.
func (k kind) newList() *unstructured.UnstructuredList {
	list := &unstructured.UnstructuredList{}
	list.SetGroupVersionKind(k.gvk().GroupVersion().WithKind(string(k) + "List"))
	return list
}

// listing is the routes of one kind at one moment, without the foreign ones. The objects are read only.
type listing struct {
	kind    kind
	objects []client.Object
	// refusal is why the API server does not list the kind. objects is then empty.
	refusal error
}

// watcher follows one kind, whose CRD may come and go. An informer would fail without the CRD, and its first
// listing may be older than the table of the last leader.
type watcher struct {
	kind   kind
	client client.WithWatch
	// discovery tells a missing CRD from a missing permission, which the API server checks first.
	discovery meta.RESTMapper
	// absentInterval is the pause between lists while the CRD or the permission is missing.
	absentInterval time.Duration
	// out is received from by the controller. It has no buffer, and is never closed.
	out chan<- listing
}

// run sends a listing after each change, until ctx ends. It sends none while the API server does not answer.
func (w *watcher) run(ctx context.Context) {
	refusedSince := time.Now()
	for logged := ""; ctx.Err() == nil; {
		pause, err := retryInterval, w.follow(ctx)
		if _, refused := errors.AsType[*apierrors.StatusError](err); !refused {
			refusedSince = time.Now()
		}
		switch {
		case apierrors.IsNotFound(err) || apierrors.IsForbidden(err) && w.lacksCRD():
			w.send(ctx, listing{kind: w.kind})
			pause, err = w.absentInterval, nil
		case apierrors.IsForbidden(err):
			pause, err = w.absentInterval, fmt.Errorf("upgrade the chart, or apply config/rbac: %w", err)
			w.send(ctx, listing{kind: w.kind, refusal: err})
		case time.Since(refusedSince) >= refusalTimeout: // a broken CRD must not hold back the tables of all services
			w.send(ctx, listing{kind: w.kind, refusal: err})
		}
		if err == nil {
			logged = ""
		} else if ctx.Err() == nil && err.Error() != logged {
			logged = err.Error()
			log.FromContext(ctx).Error(err, "cannot read routes: changes to them have no effect", "kind", w.kind)
		}
		select {
		case <-ctx.Done():
		case <-time.After(pause):
		}
	}
}

func (w *watcher) lacksCRD() bool {
	gvk := w.kind.gvk()
	_, err := w.discovery.RESTMapping(gvk.GroupKind(), gvk.Version)
	return meta.IsNoMatchError(err)
}

// follow lists the routes and sends their changes, until the watch ends.
func (w *watcher) follow(ctx context.Context) error {
	objects, revision, err := w.list(ctx)
	if err != nil {
		return fmt.Errorf("listing: %w", err)
	}
	send := func() { w.send(ctx, listing{kind: w.kind, objects: slices.Collect(maps.Values(objects))}) }
	send()
	events, err := w.client.Watch(ctx, w.kind.newList(), &client.ListOptions{Raw: &metav1.ListOptions{ResourceVersion: revision}})
	if err != nil {
		return fmt.Errorf("watching: %w", err)
	}
	defer events.Stop()
	for event := range events.ResultChan() {
		o, ok := event.Object.(*unstructured.Unstructured)
		switch {
		case !ok || event.Type == watch.Error: // the watch has expired
			return nil
		case event.Type == watch.Deleted || foreign(o):
			if objects[o.GetUID()] == nil {
				continue
			}
			delete(objects, o.GetUID())
		default:
			objects[o.GetUID()] = w.kind.decode(o)
		}
		send()
	}
	return nil
}

// list reads the routes at the API server's latest revision. Each page has its own timeout, so their number does not matter.
func (w *watcher) list(ctx context.Context) (objects map[types.UID]client.Object, revision string, err error) {
	objects = map[types.UID]client.Object{}
	for next := ""; ; {
		page := w.kind.newList()
		limited, cancel := context.WithTimeout(ctx, requestTimeout)
		err := w.client.List(limited, page, client.Limit(pageSize), client.Continue(next))
		if cancel(); err != nil {
			return nil, "", err
		}
		for i := range page.Items {
			if o := &page.Items[i]; !foreign(o) {
				objects[o.GetUID()] = w.kind.decode(o)
			}
		}
		if next = page.GetContinue(); next == "" {
			return objects, page.GetResourceVersion(), nil
		}
	}
}

func (w *watcher) send(ctx context.Context, l listing) {
	select {
	case <-ctx.Done():
	case w.out <- l:
	}
}
