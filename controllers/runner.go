package controllers

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
	coordinationv1 "k8s.io/api/coordination/v1"
	discoveryv1 "k8s.io/api/discovery/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	toolscache "k8s.io/client-go/tools/cache"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/client/apiutil"
	"sigs.k8s.io/controller-runtime/pkg/config"
	"sigs.k8s.io/controller-runtime/pkg/metrics/server"

	"github.com/causeway-mesh/causeway/controllers/runtime/compact"
	"github.com/causeway-mesh/causeway/controllers/runtime/kinds"
	"github.com/causeway-mesh/causeway/controllers/runtime/leadership"
	"github.com/causeway-mesh/causeway/controllers/runtime/lenient"
	"github.com/causeway-mesh/causeway/controllers/runtime/slicewatch"
	"github.com/causeway-mesh/causeway/controllers/service/export"
	"github.com/causeway-mesh/causeway/controllers/setup/dnswatch"
	"github.com/causeway-mesh/causeway/controllers/setup/monitor"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// LeaseName is the name of the Lease that a cluster's operator replicas compete for.
const LeaseName = leadership.LeaseName

// Leader returns the name of the pod that holds the operators' Lease, or "" if none does.
func Leader(lease *coordinationv1.Lease) string { return leadership.Leader(lease) }

const (
	// restartDelay is the pause before stopped controllers are started again.
	restartDelay = time.Second
	// writeTimeout bounds a controller's write. It leaves time for two webhooks that hang for their default of 10 s, and are then ignored.
	writeTimeout = 25 * time.Second
)

// errAPIServerBack ends the watches after an outage of reads. They back off for up to a minute, and the API server may have
// been restored to older resource versions, so new ones are current sooner.
var errAPIServerBack = errors.New("the API server answers again")

// RunnerConfig is how a replica takes part in its cluster's leader election.
type RunnerConfig struct {
	// APIServer is how the cluster's API server is reached.
	APIServer *rest.Config
	// Replica is the name of this replica's pod.
	Replica string
	// As in client-go's leader election: LeaseDuration > RenewDeadline > RetryPeriod > 0.
	LeaseDuration, RenewDeadline, RetryPeriod time.Duration
}

// Runner runs all controllers under leader election, and tells the engine when to lead.
type Runner struct {
	cfg     RunnerConfig
	deps    Deps
	log     *slog.Logger
	elector *leadership.Elector
	slices  *slicewatch.Tracker
	// blocked is what the last preflight check has found, and passed says that one has found nothing. Run writes them.
	passed  atomic.Bool
	blocked atomic.Pointer[error]
	// recheck asks repeatPreflight for a check. It is never closed. Its buffer is 1, and a full one has asked already.
	recheck chan struct{}
	// cache is that of the running controllers; nil between their managers.
	cache atomic.Pointer[client.Reader]
}

// NewRunner returns a Runner. It starts nothing.
func NewRunner(cfg RunnerConfig, deps Deps, log *slog.Logger) *Runner {
	election := leadership.Config{
		Namespace: deps.Namespace, Replica: cfg.Replica,
		LeaseDuration: cfg.LeaseDuration, RenewDeadline: cfg.RenewDeadline, RetryPeriod: cfg.RetryPeriod,
	}
	deps.monitored = monitor.NewMetrics(deps.Metrics)
	nameservers, err := dnswatch.Nameservers(deps.ResolvConf)
	if err != nil {
		log.Warn("the cluster's DNS is not watched", "error", err)
	}
	deps.dns = dnswatch.New(nameservers, deps.Namespace, deps.Metrics)
	slices := &slicewatch.Tracker{Log: log}
	election.Watching = slices.Open
	return &Runner{cfg: cfg, deps: deps, log: log, elector: leadership.New(election, deps.Engine, log), slices: slices, recheck: make(chan struct{}, 1)}
}

// Superseded is the engine's callback of the same name: a newer epoch of this cluster has
// appeared. Any goroutine may call it.
func (r *Runner) Superseded(epoch uint64) { r.elector.Superseded(epoch) }

// QueryDNS resolves the zone clusterset.local through the cluster's DNS now. Any goroutine may call it.
func (r *Runner) QueryDNS(ctx context.Context) (explain.DNS, error) { return r.deps.dns.Query(ctx) }

// Ready returns what keeps the controllers from starting, such as a missing permission. A
// standby is ready. Any goroutine may call it.
func (r *Runner) Ready() error {
	if err := r.blocked.Load(); err != nil {
		return *err
	}
	return nil
}

// Run blocks until ctx ends. When the Lease is lost the controllers that write stop, and the replica
// campaigns again. The watch of endpoints goes on, and the engine keeps gossiping and feeding
// gateways until a newer epoch appears.
func (r *Runner) Run(ctx context.Context) error {
	kube, err := kubernetes.NewForConfig(r.cfg.APIServer)
	if err != nil {
		return fmt.Errorf("creating the Kubernetes client: %w", err)
	}
	var background sync.WaitGroup
	defer background.Wait()
	background.Go(func() { r.elector.Watch(ctx, kube.CoordinationV1()) })
	r.awaitPreflight(ctx, kube)
	background.Go(func() { r.repeatPreflight(ctx, kube) })
	for ctx.Err() == nil {
		if err := r.watchAndCampaign(ctx, kube); ctx.Err() == nil && !errors.Is(err, errAPIServerBack) {
			r.stopped(ctx, "the watches have stopped and will be restarted; routing and gossip continue", err)
		}
	}
	return nil
}

// stopped records that no controller writes any more, and pauses before the next attempt.
func (r *Runner) stopped(ctx context.Context, message string, cause error) {
	r.deps.Engine.LoseLease()
	r.log.Warn(message, "error", cause)
	select {
	case r.recheck <- struct{}{}:
	default:
	}
	pause(ctx, restartDelay)
}

// watchAndCampaign runs a manager that only reads. It caches what exports are made of and tells the engine the endpoints, while the managers
// that need the Lease come and go.
func (r *Runner) watchAndCampaign(ctx context.Context, kube kubernetes.Interface) error {
	untyped, err := dynamic.NewForConfig(r.cfg.APIServer)
	if err != nil {
		return fmt.Errorf("creating the Kubernetes client: %w", err)
	}
	informers := lenient.Informers{Client: untyped, Scheme: Scheme(), Log: r.log}
	options := managerOptions(informers)
	options.Cache.NewInformer = func(source toolscache.ListerWatcher, empty runtime.Object, resync time.Duration, indexers toolscache.Indexers) toolscache.SharedIndexInformer {
		if _, ok := empty.(*discoveryv1.EndpointSlice); ok {
			source = r.slices.Wrap(source)
		}
		return informers.New(source, empty, resync, indexers)
	}
	watches, err := ctrl.NewManager(r.cfg.APIServer, options)
	if err != nil {
		return fmt.Errorf("creating the controller manager: %w", err)
	}
	deps := r.deps
	deps.endpoints = export.NewController(watches.GetClient(), nil, deps.Engine, nil, nil)
	if err := deps.endpoints.WatchEndpoints(watches); err != nil {
		return fmt.Errorf("watching endpoints: %w", err)
	}
	lender, termOptions := &compact.Lender{Cache: watches.GetCache()}, managerOptions(informers)
	termOptions.Client.HTTPClient = &http.Client{Transport: watches.GetHTTPClient().Transport, Timeout: writeTimeout} // it reads from the cache
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return watches.Start(ctx) })
	group.Go(func() error {
		for {
			err := r.runTerm(ctx, kube, termOptions, lender, deps)
			if ctx.Err() != nil {
				return nil //nolint:nilerr // the term was told to end
			}
			r.stopped(ctx, "the controllers have stopped and will be restarted; endpoints, routing and gossip continue", err)
			if r.awaitReads(ctx, kube) {
				return errAPIServerBack
			}
		}
	})
	return group.Wait()
}

// runTerm campaigns, and runs the controllers until the Lease is lost.
func (r *Runner) runTerm(ctx context.Context, kube kubernetes.Interface, options ctrl.Options, lender *compact.Lender, deps Deps) error {
	ctx, end := context.WithCancel(ctx)
	defer end()
	options.NewCache = func(config *rest.Config, options cache.Options) (cache.Cache, error) {
		own, err := compact.NewCache(config, options)
		return lender.Lend(ctx, own), err
	}
	mgr, err := r.elector.NewManager(r.cfg.APIServer, kube.CoordinationV1(), options)
	if err != nil {
		return fmt.Errorf("creating the controller manager: %w", err)
	}
	if err := Register(mgr, deps); err != nil {
		return fmt.Errorf("registering the controllers: %w", err)
	}
	r.cache.Store(new(client.Reader(mgr.GetClient())))
	defer r.cache.Store(nil)
	return mgr.Start(ctx)
}

func managerOptions(informers lenient.Informers) ctrl.Options {
	return ctrl.Options{
		Scheme: informers.Scheme,
		MapperProvider: func(config *rest.Config, c *http.Client) (meta.RESTMapper, error) {
			discovered, err := apiutil.NewDynamicRESTMapper(config, c)
			return kinds.Mapper(discovered), err
		},
		Cache:      cache.Options{NewInformer: informers.New},
		NewCache:   compact.NewCache,
		Metrics:    server.Options{BindAddress: "0"},                 // served on the admin address
		Controller: config.Controller{SkipNameValidation: new(true)}, // each manager registers the same controller names
	}
}

// awaitReads returns when the Lease can be read, and reports whether it could not at first.
func (r *Runner) awaitReads(ctx context.Context, kube kubernetes.Interface) (wasAway bool) {
	for ; ctx.Err() == nil; wasAway = true {
		limited, cancel := context.WithTimeout(ctx, preflightTimeout)
		_, err := kube.CoordinationV1().Leases(r.deps.Namespace).Get(limited, LeaseName, metav1.GetOptions{})
		cancel()
		if err == nil || apierrors.IsNotFound(err) {
			break
		}
		pause(ctx, restartDelay)
	}
	return wasAway
}

func pause(ctx context.Context, d time.Duration) {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
}
