package controllers

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	coordinationv1 "k8s.io/api/coordination/v1"
	"k8s.io/client-go/dynamic"
	"k8s.io/client-go/kubernetes"
	"k8s.io/client-go/rest"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/cache"
	"sigs.k8s.io/controller-runtime/pkg/config"
	"sigs.k8s.io/controller-runtime/pkg/metrics/server"

	"github.com/causeway-mesh/causeway/controllers/internal/compact"
	"github.com/causeway-mesh/causeway/controllers/internal/dnswatch"
	"github.com/causeway-mesh/causeway/controllers/internal/leadership"
	"github.com/causeway-mesh/causeway/controllers/internal/lenient"
	"github.com/causeway-mesh/causeway/controllers/internal/monitor"
	"github.com/causeway-mesh/causeway/federation/explain"
)

// LeaseName is the name of the Lease that a cluster's operator replicas compete for.
const LeaseName = leadership.LeaseName

// Leader returns the name of the pod that holds the operators' Lease, or "" if none does.
func Leader(lease *coordinationv1.Lease) string { return leadership.Leader(lease) }

// restartDelay is the pause before stopped controllers are started again.
const restartDelay = time.Second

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
	// blocked is the result of the last preflight check. Run writes it.
	blocked atomic.Pointer[error]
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
	return &Runner{cfg: cfg, deps: deps, log: log, elector: leadership.New(election, deps.Engine, log)}
}

// Superseded is the engine's callback of the same name: a newer epoch of this cluster has
// appeared. Any goroutine may call it.
func (r *Runner) Superseded(epoch uint64) { r.elector.Superseded(epoch) }

// QueryDNS resolves the zone clusterset.local through the cluster's DNS now. Any goroutine may call it.
func (r *Runner) QueryDNS(ctx context.Context) (explain.DNS, error) { return r.deps.dns.Query(ctx) }

// Ready returns what keeps the controllers from starting, such as a missing CRD or permission. A
// standby is ready. Any goroutine may call it.
func (r *Runner) Ready() error {
	if err := r.blocked.Load(); err != nil {
		return *err
	}
	return nil
}

// Run blocks until ctx ends. When the Lease is lost the controllers stop and the replica
// campaigns again, while the engine keeps gossiping and feeding gateways until a newer epoch
// appears.
func (r *Runner) Run(ctx context.Context) error {
	client, err := kubernetes.NewForConfig(r.cfg.APIServer)
	if err != nil {
		return fmt.Errorf("creating the Kubernetes client: %w", err)
	}
	var watching sync.WaitGroup
	defer watching.Wait()
	watching.Go(func() { r.elector.Watch(ctx, client.CoordinationV1()) })
	for r.awaitPreflight(ctx, client) {
		err := r.runManager(ctx, client)
		if ctx.Err() != nil {
			break
		}
		r.log.Warn("the controllers have stopped and will be restarted; routing and gossip continue", "error", err)
		select {
		case <-ctx.Done():
		case <-time.After(restartDelay):
		}
	}
	return nil
}

func (r *Runner) runManager(ctx context.Context, client kubernetes.Interface) error {
	untyped, err := dynamic.NewForConfig(r.cfg.APIServer)
	if err != nil {
		return fmt.Errorf("creating the Kubernetes client: %w", err)
	}
	informers := lenient.Informers{Client: untyped, Scheme: Scheme(), Log: r.log}
	restartable := true // each manager registers the same controller names
	mgr, err := r.elector.NewManager(r.cfg.APIServer, client.CoordinationV1(), ctrl.Options{
		Scheme:     informers.Scheme,
		Metrics:    server.Options{BindAddress: "0"}, // served on the admin address
		Cache:      cache.Options{NewInformer: informers.New},
		NewCache:   compact.NewCache,
		Controller: config.Controller{SkipNameValidation: &restartable},
	})
	if err != nil {
		return fmt.Errorf("creating the controller manager: %w", err)
	}
	if err := Register(mgr, r.deps); err != nil {
		return fmt.Errorf("registering the controllers: %w", err)
	}
	return mgr.Start(ctx)
}
