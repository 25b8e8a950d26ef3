package removal

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/go-logr/logr"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/client-go/tools/events"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/builder"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/predicate"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
	"github.com/causeway-mesh/causeway/controllers/runtime/trigger"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/internal/audit"
)

// retry is the pause after the policy store has not taken a request.
const retry = time.Second

// Deps are what the controller works with.
type Deps struct {
	Client client.Client
	Events events.EventRecorder
	Engine *engine.Engine
	Store  *builtinstore.Store
}

// Controller publishes this cluster's requests, and has a built-in store follow every removal and charter at once.
type Controller struct {
	deps Deps
	// expelled is the number of removals that the built-in store was last told of. Only Reconcile uses it.
	expelled int
	// sequence is that of the charter that it was last told of.
	sequence uint64
}

// NewController returns a controller that Register starts.
func NewController(deps Deps) *Controller { return &Controller{deps: deps} }

// Name is the controller's name in logs and metrics.
func (c *Controller) Name() string { return "removal" }

// Register adds the controller to mgr.
func (c *Controller) Register(mgr ctrl.Manager) error {
	one := func(context.Context) []reconcile.Request { return []reconcile.Request{{}} }
	return ctrl.NewControllerManagedBy(mgr).Named(c.Name()).
		For(&api.MeshFederation{}, builder.WithPredicates(predicate.AnnotationChangedPredicate{})).
		WatchesRawSource(trigger.Source(trigger.Config{Signal: trigger.OfMembership(c.deps.Engine), Requests: one})).
		WithOptions(controller.Options{NewQueue: trigger.Queue}).
		Complete(c)
}

// Reconcile handles all requests.
func (c *Controller) Reconcile(ctx context.Context, _ ctrl.Request) (result ctrl.Result, err error) {
	f, err := InForce(ctx, c.deps.Client)
	if errors.Is(err, ErrNoFederation) {
		return result, nil
	}
	if err != nil {
		return result, err
	}
	view := c.deps.Engine.View()
	for cluster, reason := range requests(f) {
		if _, done := view.Removed[cluster]; done {
			continue
		}
		switch failure := c.remove(ctx, f, cluster, reason); {
		case errors.Is(failure, engine.ErrMayNotRemove):
			err = errors.Join(err, c.refuse(ctx, f, cluster, failure))
		case failure != nil:
			log.FromContext(ctx).Info("a cluster's removal is not complete", "cluster", cluster, "error", failure.Error())
			result.RequeueAfter = retry
		}
	}
	if len(view.Removed) != c.expelled {
		c.expelled = len(view.Removed)
		if err := c.deps.Store.Expel(ctx); err != nil {
			log.FromContext(ctx).Info("a removed cluster is still in the built-in policy store; the next round tries again", "error", err.Error())
		}
	}
	if view.Charter.Sequence != c.sequence && !view.NoAuthor {
		c.sequence = view.Charter.Sequence
		c.deps.Store.Sync(ctx) // authors get their rights and their CA
	}
	if err != nil {
		return ctrl.Result{}, err
	}
	return result, nil
}

// remove publishes one removal. A full store takes no value, so the cluster's own are cleared out first.
func (c *Controller) remove(ctx context.Context, f *api.MeshFederation, cluster federation.ClusterName, reason string) error {
	drop, err := dropOf(f, cluster)
	if err != nil {
		return fmt.Errorf("%w: %w", engine.ErrMayNotRemove, err)
	}
	plan := c.deps.Engine.Removal(cluster)
	switch why, err := c.deps.Store.RemovalObstacle(ctx, plan); {
	case err != nil:
		return err
	case why != "":
		return fmt.Errorf("%w: %s", engine.ErrMayNotRemove, why)
	}
	err = c.deps.Engine.RemoveCluster(ctx, cluster, reason, drop)
	if errors.Is(err, policystore.ErrNoSpace) {
		err = errors.Join(err, c.deps.Store.MakeRoom(ctx, plan))
	}
	return err
}

// refuse deletes a request, and says why.
func (c *Controller) refuse(ctx context.Context, f *api.MeshFederation, cluster federation.ClusterName, why error) error {
	key := api.AnnotationRemovePrefix + string(cluster)
	if err := annotate(ctx, c.deps.Client, f, func(all map[string]string) {
		delete(all, key)
		delete(all, api.AnnotationDropPrefix+string(cluster))
	}); err != nil {
		return err
	}
	c.deps.Events.Eventf(f, nil, corev1.EventTypeWarning, api.ReasonRemovalRefused, "Remove", "deleted the annotation %s: %v", key, why)
	audit.Write(slog.New(logr.ToSlogHandler(log.FromContext(ctx))), audit.Record{
		Kind: audit.KindRemoval, Action: audit.Refused, Cluster: f.Spec.Cluster.Name, Actor: f.Spec.Cluster.Name,
		Object: audit.Object("Cluster", string(cluster)), Reason: api.ReasonRemovalRefused, Detail: why.Error(),
	})
	return nil
}
