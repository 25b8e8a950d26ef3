package httproute

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"sync"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	"k8s.io/apimachinery/pkg/api/meta"
	toolscache "k8s.io/client-go/tools/cache"
	"k8s.io/client-go/tools/events"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/log"

	"github.com/causeway-mesh/causeway/controllers/runtime/trigger"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/reconcile"
)

const (
	// debounce collects changes before the routes are compiled again.
	debounce = 20 * time.Millisecond
	// retryInterval is the pause before a failed list, or a failed write of a status, is repeated.
	retryInterval = time.Second
	// absentInterval is how often a missing CRD is looked for.
	absentInterval = 10 * time.Second
	// refusalTimeout is how long a new leader's first table waits for routes that the API server answers with errors for.
	refusalTimeout = 20 * time.Second
	// requestTimeout bounds a list and a write.
	requestTimeout = 10 * time.Second
	// pageSize is how many routes one request lists. A route may have 1 MiB, and takes several times that while it is decoded.
	pageSize = 20
)

// Engine is what this controller asks of federation/engine.
type Engine interface {
	trigger.Signal
	View() *reconcile.View
	RequireHTTPRules()
	SetHTTPRules(reconcile.HTTPRules)
	ReportPanic(subject string, value any)
}

// Controller puts HTTPRoutes and GRPCRoutes in force.
type Controller struct {
	engine Engine
	writer statusWriter
	// watcher is the pattern of each kind's, and services the manager's cache. Register completes them.
	watcher  watcher
	services cache.Cache
	// serviceChanged is signalled by the cache's informer. Its buffer is 1, and it is never closed.
	serviceChanged chan struct{}
	// latest has the last listing of each kind, from any leader term or from before the election.
	latest map[kind]listing
}

// NewController returns a controller that Register starts.
func NewController(recorder events.EventRecorder, e Engine) *Controller {
	return &Controller{
		engine: e, writer: statusWriter{events: recorder, pending: make(chan []statusChange, 1)},
		watcher: watcher{absentInterval: absentInterval}, serviceChanged: make(chan struct{}, 1), latest: map[kind]listing{},
	}
}

// Name is the controller's name in logs.
func (c *Controller) Name() string { return "httproute" }

// +kubebuilder:rbac:groups=gateway.networking.k8s.io,resources=httproutes;grpcroutes,verbs=get;list;watch
// +kubebuilder:rbac:groups=gateway.networking.k8s.io,resources=httproutes/status;grpcroutes/status,verbs=patch

// Register adds the controller to mgr. From then on the engine waits for the routes in each leader term.
func (c *Controller) Register(mgr ctrl.Manager) error {
	c.engine.RequireHTTPRules()
	known := meta.NewDefaultRESTMapper(nil) // so that a missing CRD costs one request, and no discovery
	for _, k := range kinds() {
		known.Add(k.gvk(), meta.RESTScopeNamespace)
	}
	routes, err := client.NewWithWatch(mgr.GetConfig(), client.Options{HTTPClient: mgr.GetHTTPClient(), Scheme: mgr.GetScheme(), Mapper: known})
	if err != nil {
		return fmt.Errorf("creating the client: %w", err)
	}
	c.writer.client, c.watcher.client, c.watcher.discovery, c.services = routes, routes, mgr.GetRESTMapper(), mgr.GetCache()
	if err := c.watchServices(); err != nil {
		return fmt.Errorf("watching Services: %w", err)
	}
	return mgr.Add(everyReplica{func(ctx context.Context) error {
		ctx = log.IntoContext(ctx, mgr.GetLogger().WithValues("controller", c.Name()))
		c.standBy(ctx, mgr.Elected())
		c.run(ctx)
		return nil
	}})
}

func (c *Controller) watchServices() error {
	informer, err := c.services.GetInformer(context.Background(), &corev1.Service{}, cache.BlockUntilSynced(false))
	if err != nil {
		return err
	}
	signal := func(any) {
		select {
		case c.serviceChanged <- struct{}{}:
		default:
		}
	}
	_, err = informer.AddEventHandler(toolscache.ResourceEventHandlerFuncs{AddFunc: signal, DeleteFunc: signal, UpdateFunc: func(_, o any) { signal(o) }})
	return err
}

// run follows the routes in each leader term, until ctx ends.
func (c *Controller) run(ctx context.Context) {
	var writer sync.WaitGroup
	defer writer.Wait()
	writer.Go(func() { c.writer.run(ctx) })
	changed, unsubscribe := c.engine.Subscribe()
	defer unsubscribe()
	for ctx.Err() == nil {
		if epoch := c.engine.View().Epoch; epoch != 0 {
			c.lead(ctx, epoch, changed)
			continue
		}
		select {
		case <-ctx.Done():
		case <-changed:
		}
	}
}

// lead lists the routes anew, and applies their changes until the leader term or ctx ends.
func (c *Controller) lead(ctx context.Context, epoch uint64, changed <-chan struct{}) {
	listings, stop := c.watch(ctx)
	defer stop()
	late := time.After(freshTimeout)
	known := term{epoch: epoch, listings: map[kind]listing{}}
	var due <-chan time.Time // nil while nothing has changed
	for c.engine.View().Epoch == epoch {
		select {
		case <-ctx.Done():
			return
		case <-due:
			due = nil
			if err := c.apply(ctx, &known); err != nil {
				log.FromContext(ctx).Error(err, "compiling routes")
				due = time.After(retryInterval)
			}
			continue
		case l := <-listings:
			known.listings[l.kind] = c.remember(l)
		case <-late:
			maps.Copy(known.listings, c.latest)
		case <-changed:
		case <-c.serviceChanged:
		}
		if due == nil && len(known.listings) == len(kinds()) {
			due = time.After(debounce)
		}
	}
}

// term is what the controller knows in one leader term.
type term struct {
	epoch    uint64
	listings map[kind]listing
	// exports are the last ones of each service that a route refers to. If those go and return, the service's port
	// may be back in a table before the routes are compiled again, and must not be there without its rules.
	exports map[federation.ServiceName][]federation.Export
}

// exportsOf returns the lookup for one compilation.
func (t *term) exportsOf(view *reconcile.View) func(federation.ServiceName) []federation.Export {
	last := t.exports
	t.exports = map[federation.ServiceName][]federation.Export{}
	return func(name federation.ServiceName) []federation.Export {
		if t.exports[name] = view.Exports[name]; len(t.exports[name]) == 0 {
			t.exports[name] = last[name]
		}
		return t.exports[name]
	}
}

// apply compiles all routes for the engine. Once a table has the result, it has their statuses written.
func (c *Controller) apply(ctx context.Context, known *term) error {
	var routes []*route
	var unread []string
	for _, k := range kinds() {
		l := known.listings[k]
		for _, o := range l.objects {
			routes = append(routes, routeOf(o))
		}
		if l.refusal != nil {
			unread = append(unread, fmt.Sprintf("the operator cannot read %ss, and applies the %d that it knows: %v", k, len(l.objects), l.refusal))
		}
	}
	view := c.engine.View()
	if exportsKnown := view.StoreSynced || len(view.Members) > 0; view.Epoch != known.epoch || len(routes) > 0 && !exportsKnown {
		return nil // there is no table either
	}
	var errs []error
	compiled := compile(directory{self: view.Self, onPanic: c.engine.ReportPanic, exports: known.exportsOf(view), service: func(key client.ObjectKey) *corev1.Service {
		service := &corev1.Service{}
		if err := c.services.Get(ctx, key, service, client.UnsafeDisableDeepCopy); err != nil {
			errs = append(errs, client.IgnoreNotFound(err))
			return nil
		}
		return service
	}}, routes)
	if err := errors.Join(errs...); err != nil {
		return fmt.Errorf("reading Services: %w", err)
	}
	rules := reconcile.HTTPRules{Epoch: known.epoch, ByPort: compiled.rules, Warnings: append(unread, compiled.refused()...)}
	if c.engine.SetHTTPRules(rules); !view.HTTPRouting.Follows(&rules) {
		return nil // the next table changes the View
	}
	var changes []statusChange
	for _, o := range compiled.outcomes {
		if parents := o.status(view); !equality.Semantic.DeepEqual(parents, statusOf(o.route.Object).Parents) {
			changes = append(changes, statusChange{o.route.Object, parents})
		}
	}
	c.writer.offer(changes)
	return nil
}
