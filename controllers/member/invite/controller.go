package invite

import (
	"context"
	"errors"
	"slices"
	"time"

	"golang.org/x/sync/semaphore"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/controller"
	"sigs.k8s.io/controller-runtime/pkg/reconcile"

	"github.com/causeway-mesh/causeway/controllers/member/builtinstore"
	"github.com/causeway-mesh/causeway/controllers/member/tokenstore"
	"github.com/causeway-mesh/causeway/controllers/runtime/inforce"
	"github.com/causeway-mesh/causeway/controllers/runtime/trigger"
	"github.com/causeway-mesh/causeway/federation/engine"
)

const (
	// debounce collects changes of the view: each round costs a few requests to the API server.
	debounce = time.Second
	// awaitStoreCA is the pause of an author that waits for its CA at the built-in store, which the view does not show.
	awaitStoreCA = 3 * time.Second
	// roundTimeout bounds how long a round keeps redemptions waiting.
	roundTimeout = 30 * time.Second
)

// Deps are what the controller works with.
type Deps struct {
	// Client may cache; Reader must not.
	Client client.Client
	Reader client.Reader
	Engine *engine.Engine
	Store  *builtinstore.Store
	// Namespace is Causeway's own.
	Namespace string
	// Elected closes when this replica becomes the leader.
	Elected <-chan struct{}
}

// Controller admits clusters. It is the engine's join.Inviter.
type Controller struct {
	deps   Deps
	tokens tokenstore.Store
	live   *liveTokens
	now    func() time.Time
	// turn makes redemptions and rounds take turns: a round must not undo what is half done.
	turn *semaphore.Weighted
}

// NewController returns a controller that Register starts.
func NewController(deps Deps) *Controller {
	tokens := tokenstore.New(deps.Reader, deps.Client, deps.Namespace)
	return &Controller{deps: deps, tokens: tokens, live: &liveTokens{list: tokens.List}, now: time.Now, turn: semaphore.NewWeighted(1)}
}

// Name is the controller's name in logs and metrics.
func (c *Controller) Name() string { return "admission" }

// Register adds the controller to mgr, and makes the engine pass newcomers to it.
func (c *Controller) Register(mgr ctrl.Manager) error {
	c.deps.Engine.ServeJoins(c)
	one := func(context.Context) []reconcile.Request { return []reconcile.Request{{}} }
	leaderOnly := false
	return ctrl.NewControllerManagedBy(mgr).Named(c.Name()).
		WatchesRawSource(trigger.Source(trigger.Config{Signal: trigger.OfMembership(c.deps.Engine), Elected: c.deps.Elected, Debounce: debounce, Requests: one})).
		WithOptions(controller.Options{NeedLeaderElection: &leaderOnly, NewQueue: trigger.Queue}).
		Complete(c)
}

// Secrets without resourceNames: each token's has the token's ID in its name.
// +kubebuilder:rbac:groups="",namespace=causeway-system,resources=secrets,verbs=get;list;update;delete
// +kubebuilder:rbac:groups="",namespace=causeway-system,resources=configmaps,verbs=get;create;update

// Reconcile runs one round.
func (c *Controller) Reconcile(ctx context.Context, _ ctrl.Request) (ctrl.Result, error) {
	if !c.deps.Engine.View().Configured {
		return ctrl.Result{}, nil
	}
	if err := c.turn.Acquire(ctx, 1); err != nil {
		return ctrl.Result{}, err
	}
	defer c.turn.Release(1)
	ctx, cancel := context.WithTimeout(ctx, roundTimeout)
	defer cancel()
	old, err := c.tokens.Status(ctx)
	if client.IgnoreNotFound(err) != nil {
		return ctrl.Result{}, err
	}
	if !trigger.Leading(c.deps.Elected) {
		c.deps.Engine.FollowCharter(old.Charter)
		c.deps.Engine.FollowAdmissions(old.Admissions)
		return ctrl.Result{}, nil
	}
	s, ready, err := c.look(ctx)
	if !ready {
		return ctrl.Result{}, err
	}
	next := s.status(old.Awaited)
	if err := c.tokens.SetStatus(ctx, s.owner, old, next); err != nil {
		return ctrl.Result{}, err
	}
	var result ctrl.Result
	if s.builtIn && !s.storeAdmin && slices.Contains(s.view.Authors, s.view.Self) {
		result.RequeueAfter = awaitStoreCA
	}
	return result, c.sweep(ctx, s, next.Awaited)
}

// look returns what is known now. It is not ready outside a federation, and before the members are known.
func (c *Controller) look(ctx context.Context) (s snapshot, ready bool, err error) {
	s = snapshot{view: c.deps.Engine.View(), authority: c.deps.Engine.Authority()}
	if len(s.view.Members) == 0 || s.view.NameConflict != "" {
		return s, false, nil
	}
	if s.owner, err = inforce.Find(ctx, c.deps.Client); errors.Is(err, inforce.ErrNone) {
		return s, false, nil
	} else if err != nil {
		return s, false, err
	}
	config, err := builtinstore.ReadConfig(ctx, c.deps.Reader, c.deps.Namespace)
	if err != nil {
		return s, false, err
	}
	status, err := builtinstore.ReadStatus(ctx, c.deps.Reader, c.deps.Namespace)
	s.storeAdmin = config.Role == builtinstore.Founder || status.Admin
	s.builtIn = config.Role != "" || status.ServerName != ""
	return s, err == nil, err
}

// Live reports whether a token was issued here and has not expired, or is a secret that was ever declared.
func (c *Controller) Live(ctx context.Context, id string) bool {
	if c.deps.Engine.View().Charter.Roster.Knows(id) {
		return true
	}
	_, declared := c.declaration(ctx, id, "")
	return declared || c.live.has(ctx, id, c.now)
}
