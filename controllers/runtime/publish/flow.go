package publish

import (
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/tools/events"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/causeway-mesh/causeway/controllers/runtime/condition"
	"github.com/causeway-mesh/causeway/controllers/runtime/finalizer"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

// Deps are what a Flow works with.
type Deps struct {
	Client client.Client
	Events events.EventRecorder
	// View returns the engine's current view of the federation.
	View func() *reconcile.View
	Now  func() time.Time
}

// Flow reconciles the objects of one kind with the policy store.
type Flow[O client.Object] struct {
	kind Kind[O]
	deps Deps
	// logged has the keys whose forbidden removal has been logged, so that each is logged once.
	logged sync.Map
}

// New returns the flow of a kind.
func New[O client.Object](kind Kind[O], deps Deps) *Flow[O] {
	return &Flow[O]{kind: kind, deps: deps}
}

// Reconcile publishes one object, or removes its value from the store if it is deleted or gone.
func (f *Flow[O]) Reconcile(ctx context.Context, req ctrl.Request) (ctrl.Result, error) {
	view, o := f.deps.View(), f.kind.New()
	switch err := f.deps.Client.Get(ctx, req.NamespacedName, o); {
	case apierrors.IsNotFound(err):
		return f.sweep(ctx, view, req.NamespacedName), nil
	case err != nil:
		return ctrl.Result{}, err
	case !o.GetDeletionTimestamp().IsZero():
		return f.withdraw(ctx, view, o)
	}
	if f.kind.Expires != nil {
		if at, over := f.kind.Expires(ctx, o); over {
			return f.expire(ctx, o, at)
		}
	}
	return f.publish(ctx, view, o)
}

// Requests lists all that Reconcile has to look at: the objects in the API server, and those for
// which the store holds a value of this cluster. It is empty if the objects cannot be listed.
func (f *Flow[O]) Requests(ctx context.Context) []ctrl.Request {
	list := f.kind.NewList()
	if err := f.deps.Client.List(ctx, list); err != nil {
		return nil // the trigger asks again
	}
	var out []ctrl.Request
	_ = meta.EachListItem(list, func(item runtime.Object) error { // fails only for what is no list
		if o, ok := item.(O); ok {
			out = append(out, ctrl.Request{NamespacedName: client.ObjectKeyFromObject(o)})
		}
		return nil
	})
	for _, key := range f.kind.Stored(f.deps.View()) {
		out = append(out, ctrl.Request{NamespacedName: key})
	}
	return out
}

func (f *Flow[O]) publish(ctx context.Context, view *reconcile.View, o O) (ctrl.Result, error) {
	// Outside a federation nothing is published, so a finalizer would only hold up deletion.
	if view.Configured {
		if err := finalizer.Add(ctx, f.deps.Client, o); err != nil {
			return ctrl.Result{}, client.IgnoreNotFound(err)
		}
	}
	before := deepCopy(o)
	result, err := f.kind.Publish(ctx, view, o)
	if err != nil {
		return ctrl.Result{}, err
	}
	written, err := f.writeStatus(ctx, before, o)
	if err != nil {
		return ctrl.Result{}, err
	}
	if written && f.kind.StatusWritten != nil {
		f.kind.StatusWritten(before, o)
	}
	return result, nil
}

// expire deletes an object at a time.
func (f *Flow[O]) expire(ctx context.Context, o O, at time.Time) (ctrl.Result, error) {
	if left := at.Sub(f.deps.Now()); left > 0 {
		return ctrl.Result{RequeueAfter: left}, nil
	}
	return ctrl.Result{}, client.IgnoreNotFound(f.deps.Client.Delete(ctx, o))
}

// withdraw removes a deleted object's value from the store, then the object's finalizer.
func (f *Flow[O]) withdraw(ctx context.Context, view *reconcile.View, o O) (ctrl.Result, error) {
	return finalizer.Release(ctx, f.deps.Client, o, f.deps.Now(), func() error {
		if !view.Configured || view.NameConflict != "" {
			return nil
		}
		return f.kind.Withdraw(ctx, view, o)
	}, func(forbidden error) error {
		before := deepCopy(o)
		f.kind.NotWithdrawn(o, finalizer.Stays(view.Self, forbidden))
		_, err := f.writeStatus(ctx, before, o)
		return err
	})
}

// sweep removes the value of an object that has gone. It returns no error: the store's failures
// have their own retry intervals.
func (f *Flow[O]) sweep(ctx context.Context, view *reconcile.View, key types.NamespacedName) ctrl.Result {
	if !view.StoreSynced || view.NameConflict != "" || !slices.Contains(f.kind.Stored(view), key) {
		return ctrl.Result{}
	}
	switch err := f.kind.Remove(ctx, view, key); {
	case errors.Is(err, policystore.ErrForbidden):
		if _, logged := f.logged.LoadOrStore(key, true); !logged {
			// controller-runtime's logger names the kind and the object.
			log.FromContext(ctx).Info("a deleted object stays in force: the policy store does not allow this cluster to remove it",
				"remedy", "causewayctl store add-cluster "+string(view.Self)+" --author", "error", err.Error())
		}
		return ctrl.Result{RequeueAfter: finalizer.ForbiddenRetry}
	case err != nil:
		return ctrl.Result{RequeueAfter: finalizer.Retry}
	}
	f.logged.Delete(key)
	return ctrl.Result{}
}

func (f *Flow[O]) writeStatus(ctx context.Context, before, after O) (written bool, err error) {
	if f.kind.Summarize != nil {
		f.kind.Summarize(after)
	}
	return condition.Write(ctx, f.deps.Client, f.deps.Events, before, after, f.kind.Conditions(before), condition.WithoutReady(f.kind.Conditions(after)))
}

func deepCopy[O client.Object](o O) O {
	return o.DeepCopyObject().(O) //nolint:errcheck,forcetypeassert // a copy has the type of its original
}
