// Package charter carries an administrator's changes of the federation's charter to the policy store, and has
// an author keep the charter and what it has inherited.
//
// It owns the requests, which are annotations of the MeshFederation, and its spec.members.
// It leaves every decision to the engine.
// Reconcile runs on the leader.
//
// Invariants:
//  1. A request is carried out once: it is deleted when it is published, and never tried after a refusal.
//  2. A round without a request or declared members makes no call to the API server.
package charter

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/handler"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
	"github.com/causeway-mesh/causeway/controllers/runtime/inforce"
	"github.com/causeway-mesh/causeway/controllers/runtime/trigger"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/policystore"
)

const (
	// retry is the pause after the policy store has not taken a change.
	retry = 250 * time.Millisecond
	// retryLater is the pause after a failure of what nobody waits for.
	retryLater = time.Second
	// every is the pause between rounds: a policy's deletion can make work due, and is no change of membership.
	every = 5 * time.Second
)

// Controller is the charter's.
type Controller struct {
	client  client.Client
	engine  *engine.Engine
	store   *builtinstore.Store
	members atomic.Pointer[metav1.Condition]
	// failure is the last one that was logged. Only Reconcile uses it.
	failure string
}

// NewController returns a controller that Register starts. c should cache.
func NewController(c client.Client, e *engine.Engine, store *builtinstore.Store) *Controller {
	return &Controller{client: c, engine: e, store: store}
}

// Name is the controller's name in logs and metrics.
func (c *Controller) Name() string { return "charter" }

// Register adds the controller to mgr.
func (c *Controller) Register(mgr ctrl.Manager) error {
	one := func(context.Context) []reconcile.Request { return []reconcile.Request{{}} }
	each := handler.EnqueueRequestsFromMapFunc(func(ctx context.Context, _ client.Object) []reconcile.Request { return one(ctx) })
	return ctrl.NewControllerManagedBy(mgr).Named(c.Name()).
		Watches(&api.MeshFederation{}, each, builder.WithPredicates(predicate.Or(predicate.AnnotationChangedPredicate{}, predicate.GenerationChangedPredicate{}))).
		WatchesRawSource(trigger.Source(trigger.Config{Signal: trigger.OfMembership(c.engine), Requests: one})).
		WithOptions(controller.Options{NewQueue: trigger.Queue}).
		Complete(c)
}

// Reconcile handles all requests, and then what is due without one.
func (c *Controller) Reconcile(ctx context.Context, _ ctrl.Request) (ctrl.Result, error) {
	f, err := inforce.Find(ctx, c.client)
	if errors.Is(err, inforce.ErrNone) {
		c.members.Store(nil)
		return ctrl.Result{}, nil
	}
	if err != nil {
		return ctrl.Result{}, err
	}
	if view := c.engine.View(); !view.StoreSynced || !view.Store.Connected {
		return ctrl.Result{RequeueAfter: every}, nil
	}
	for _, key := range slices.Sorted(maps.Keys(f.Annotations)) {
		if !strings.HasPrefix(key, api.AnnotationAmendPrefix) || strings.HasPrefix(f.Annotations[key], api.AmendmentRefused) {
			continue
		}
		after := f.DeepCopy()
		switch err := c.amend(ctx, f.Annotations[key]); {
		case err == nil:
			delete(after.Annotations, key)
		case errors.Is(err, engine.ErrMayNotAmend):
			after.Annotations[key] = api.AmendmentRefused + strings.TrimPrefix(err.Error(), engine.ErrMayNotAmend.Error()+": ")
		default:
			return c.failed(ctx, err, retry), nil
		}
		// One at a time: the next is decided from a charter that has this one. The patch causes that round.
		err := c.client.Patch(ctx, after, client.MergeFromWithOptions(f, client.MergeFromWithOptimisticLock{}))
		if apierrors.IsConflict(err) {
			return ctrl.Result{RequeueAfter: retry}, nil
		}
		return ctrl.Result{}, err
	}
	if err := errors.Join(c.engine.KeepCharter(ctx), c.declare(ctx, f)); err != nil {
		return c.failed(ctx, err, retryLater), nil
	}
	c.failure = ""
	return ctrl.Result{RequeueAfter: every}, nil
}

func (c *Controller) amend(ctx context.Context, request string) error {
	var a federation.Amendment
	decoder := json.NewDecoder(strings.NewReader(request))
	decoder.DisallowUnknownFields()
	if err := decoder.Decode(&a); err != nil {
		return fmt.Errorf("%w: the request cannot be read, so use a causewayctl of this operator's version: %w", engine.ErrMayNotAmend, err)
	}
	return c.engine.Amend(ctx, a)
}

func (c *Controller) failed(ctx context.Context, err error, pause time.Duration) ctrl.Result {
	if errors.Is(err, policystore.ErrStale) {
		return ctrl.Result{RequeueAfter: retry}
	}
	if err.Error() != c.failure {
		c.failure = err.Error()
		log.FromContext(ctx).Info("the charter is not as it should be yet, trying again", "error", c.failure)
	}
	if errors.Is(err, policystore.ErrForbidden) || errors.Is(err, engine.ErrMayNotAmend) {
		pause = every
	}
	return ctrl.Result{RequeueAfter: pause}
}
