package builtinstore

import (
	"context"
	"errors"
	"time"

	"k8s.io/apimachinery/pkg/util/wait"
	"k8s.io/client-go/util/workqueue"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/source"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/inforce"
)

// The pauses between rounds. The store's membership cannot be watched.
const (
	// whileChanging holds while something is waited for.
	whileChanging = 2 * time.Second
	// whileLocal holds where a round costs no connection to another cluster's member, and in every author.
	whileLocal = 10 * time.Second
	// whileFollowing holds in all other clusters.
	whileFollowing = 30 * time.Second
)

// Name is the controller's name in logs and metrics.
func (s *Store) Name() string { return "builtinstore" }

// Register adds the controller to mgr.
func (s *Store) Register(mgr ctrl.Manager) error {
	return ctrl.NewControllerManagedBy(mgr).Named(s.Name()).
		For(&api.MeshFederation{}, builder.WithPredicates(predicate.GenerationChangedPredicate{})).
		WatchesRawSource(source.Func(s.wakeOnLoss)).
		// Not trigger.Queue: this queue's workqueue_* metrics are released.
		WithOptions(controller.Options{RateLimiter: workqueue.NewTypedItemExponentialFailureRateLimiter[ctrl.Request](5*time.Millisecond, whileLocal)}).
		Complete(s)
}

// wakeOnLoss ends a long pause when the store stops answering. A recovery, and a store that has moved, wait for the next round.
func (s *Store) wakeOnLoss(ctx context.Context, queue workqueue.TypedRateLimitingInterface[ctrl.Request]) error {
	connected := false
	go wait.UntilWithContext(ctx, func(ctx context.Context) {
		was := connected
		if connected = s.engine.View().Store.Connected; was && !connected {
			if f, err := inforce.Find(ctx, s.reader); err == nil {
				queue.Add(ctrl.Request{Name: f.Name})
			}
		}
	}, time.Second)
	return nil
}

// Reconcile runs one round. A store that does not answer is no error of the controller: PolicyStoreReady
// tells of it, and a back-off would delay the first start.
func (s *Store) Reconcile(ctx context.Context, _ ctrl.Request) (ctrl.Result, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r, err := s.begin(ctx)
	if errors.Is(err, inforce.ErrNone) {
		return ctrl.Result{RequeueAfter: whileChanging}, nil
	}
	if err != nil {
		return ctrl.Result{}, err
	}
	defer r.close()
	pause := whileLocal
	switch {
	case r.cfg.Role == Founder && !r.administers(): // it was removed
	case r.cfg.Role == Founder:
		seeking := errors.Join(r.provision(ctx), r.seek(ctx))
		pause, err = r.found(ctx)
		err = errors.Join(seeking, err)
	case r.builtIn():
		pause, err = r.follow(ctx)
	}
	if err = errors.Join(err, r.guardEviction(ctx)); err != nil {
		log.FromContext(ctx).Info("the built-in policy store is not as it should be yet", "error", err.Error())
	}
	return ctrl.Result{RequeueAfter: pause}, nil
}
