package accesspolicy

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"time"

	"github.com/go-logr/logr"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/apimachinery/pkg/watch"
	"k8s.io/client-go/tools/events"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"
	"sigs.k8s.io/controller-runtime/pkg/manager"

	api "github.com/causeway-mesh/causeway/apis/federation/v1alpha1"
	"github.com/causeway-mesh/causeway/controllers/runtime/trigger"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

const (
	// debounce collects changes before the policies are judged again.
	debounce = 20 * time.Millisecond
	// retryInterval is the pause before a failed list, or a failed write of a status, is repeated.
	retryInterval = time.Second
	// unreadableGrace is how long policies that were read in this leader term stay in force while lists are
	// refused. An API server that has just started refuses requests until it has loaded the RBAC rules.
	unreadableGrace = 30 * time.Second
	// requestTimeout bounds a list and a write.
	requestTimeout = 10 * time.Second
)

// Engine is what this controller asks of federation/engine.
type Engine interface {
	trigger.Signal
	View() *reconcile.View
	RequireAccessPolicies()
	SetAccessPolicies(reconcile.AccessPolicies)
}

// Controller puts AccessPolicies in force.
type Controller struct {
	client client.WithWatch // Register makes it
	events events.EventRecorder
	engine Engine
	// accepted is ahead of the policies' status until that has been written. Only run uses it.
	accepted map[types.UID]version
	// readEpoch is the leader term of the last successful list, and refusedSince when the first list after it
	// was refused; zero if none was. Only run uses them.
	readEpoch    uint64
	refusedSince time.Time
	// statuses carries the policies whose status is out of date from run to writeStatuses. It is never
	// closed. Its buffer is 1, and a newer list replaces one that waits.
	statuses chan []statusChange
	// trail is used only by run.
	trail auditTrail
}

// NewController returns a controller that Register starts.
func NewController(recorder events.EventRecorder, e Engine) *Controller {
	return &Controller{events: recorder, engine: e, statuses: make(chan []statusChange, 1)}
}

// Name is the controller's name in logs.
func (c *Controller) Name() string { return "accesspolicy" }

// +kubebuilder:rbac:groups=federation.causeway.dev,resources=accesspolicies,verbs=get;list;watch
// +kubebuilder:rbac:groups=federation.causeway.dev,resources=accesspolicies/status,verbs=get;update;patch

// Register adds the controller to mgr. From then on the engine waits for the policies in each leader term.
func (c *Controller) Register(mgr ctrl.Manager) (err error) {
	c.engine.RequireAccessPolicies()
	c.client, err = client.NewWithWatch(mgr.GetConfig(), client.Options{HTTPClient: mgr.GetHTTPClient(), Scheme: mgr.GetScheme(), Mapper: mgr.GetRESTMapper()})
	if err != nil {
		return fmt.Errorf("creating the client: %w", err)
	}
	return mgr.Add(manager.RunnableFunc(func(ctx context.Context) error {
		c.run(log.IntoContext(ctx, mgr.GetLogger().WithValues("controller", c.Name())))
		return nil
	}))
}

// run follows the policies until ctx ends.
func (c *Controller) run(ctx context.Context) {
	c.trail.log = slog.New(logr.ToSlogHandler(log.FromContext(ctx)))
	var writer sync.WaitGroup
	defer writer.Wait()
	writer.Go(func() { c.writeStatuses(ctx) })
	changed, unsubscribe := c.engine.Subscribe()
	defer unsubscribe()

	for logged := ""; ctx.Err() == nil; {
		epoch := c.engine.View().Epoch
		if epoch != 0 {
			err := c.follow(ctx, epoch, changed)
			if err == nil {
				logged = ""
			} else if ctx.Err() == nil && err.Error() != logged {
				logged = err.Error()
				log.FromContext(ctx).Error(err, "cannot read AccessPolicies: changes to them have no effect")
			}
		}
		c.pause(ctx, epoch, changed)
	}
}

// pause waits for retryInterval, or until the engine's epoch is no longer the given one.
func (c *Controller) pause(ctx context.Context, epoch uint64, changed <-chan struct{}) {
	for timeout := time.After(retryInterval); c.engine.View().Epoch == epoch; {
		select {
		case <-ctx.Done():
			return
		case <-timeout:
			return
		case <-changed:
		}
	}
}

// follow lists the policies and applies their changes, until the watch or the leader term ends.
func (c *Controller) follow(ctx context.Context, epoch uint64, changed <-chan struct{}) error {
	policies, revision, err := c.list(ctx)
	if err != nil {
		return c.listFailed(epoch, err)
	}
	c.readEpoch, c.refusedSince = epoch, time.Time{}
	if !c.apply(epoch, policies) {
		return nil
	}
	watcher, err := c.client.Watch(ctx, &api.AccessPolicyList{}, &client.ListOptions{Raw: &metav1.ListOptions{ResourceVersion: revision}})
	if err != nil {
		return fmt.Errorf("watching: %w", err)
	}
	defer watcher.Stop()
	var due <-chan time.Time // nil while nothing has changed
	for {
		select {
		case <-ctx.Done():
			return nil
		case <-due:
			if due = nil; !c.apply(epoch, policies) {
				return nil
			}
			continue
		case <-changed:
		case event := <-watcher.ResultChan():
			policy, ok := event.Object.(*api.AccessPolicy)
			switch {
			case !ok: // the watch has ended or expired
				c.apply(epoch, policies)
				return nil
			case event.Type == watch.Deleted:
				delete(policies, policy.UID)
			default:
				policies[policy.UID] = policy
			}
		}
		if due == nil {
			due = time.After(debounce)
		}
	}
}

// list reads the policies at the API server's latest revision.
func (c *Controller) list(ctx context.Context) (policies map[types.UID]*api.AccessPolicy, revision string, err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	var list api.AccessPolicyList
	if err := c.client.List(ctx, &list); err != nil {
		return nil, "", err
	}
	policies = make(map[types.UID]*api.AccessPolicy, len(list.Items))
	for i := range list.Items {
		policies[list.Items[i].UID] = &list.Items[i]
	}
	return policies, list.ResourceVersion, nil
}

// listFailed tells the engine if the policies are unreadable, and returns the error for the log. After any
// other error the rules stay as they are.
func (c *Controller) listFailed(epoch uint64, err error) error {
	why := unreadable(err)
	if why == "" {
		return fmt.Errorf("listing: %w", err)
	}
	if c.refusedSince.IsZero() {
		c.refusedSince = time.Now()
	}
	if c.readEpoch != epoch || time.Since(c.refusedSince) >= unreadableGrace {
		c.engine.SetAccessPolicies(reconcile.AccessPolicies{Epoch: epoch, Unreadable: why})
	}
	return fmt.Errorf("%s: %w", why, err)
}

// unreadable gives cause and remedy if an error of a list will last until the installation changes.
func unreadable(err error) string {
	switch {
	case meta.IsNoMatchError(err) || apierrors.IsNotFound(err):
		return "the API server does not know AccessPolicies; install Causeway's CRDs with `kubectl apply --server-side -k config/crd`"
	case apierrors.IsForbidden(err):
		return "the operator may not list AccessPolicies; upgrade the chart, or apply config/rbac"
	}
	return ""
}

// apply judges all policies and hands the result to the engine and to the writer of statuses. It returns
// false if the leader term is over.
func (c *Controller) apply(epoch uint64, policies map[types.UID]*api.AccessPolicy) bool {
	view := c.engine.View()
	if view.Epoch != epoch {
		return false
	}
	inForce := reconcile.AccessPolicies{Epoch: epoch, ByNamespace: map[string][]reconcile.AccessPolicy{}}
	accepted := make(map[types.UID]version, len(policies))
	var changes []statusChange
	pending := false
	judgements := judge(policies, c.accepted, newDirectory(view))
	for _, j := range judgements {
		namespace := j.policy.Namespace
		inForce.ByNamespace[namespace] = append(inForce.ByNamespace[namespace], j.inForce())
		accepted[j.policy.UID], pending = j.accepted, pending || j.reason == api.ReasonPending
		if change, ok := j.statusChange(view); ok {
			changes = append(changes, change)
		}
	}
	c.accepted = accepted
	if !pending { // else the members are unknown, without which there is no table anyway
		c.engine.SetAccessPolicies(inForce)
	}
	c.trail.update(view, judgements)
	select {
	case <-c.statuses:
	default:
	}
	c.statuses <- changes
	return true
}
