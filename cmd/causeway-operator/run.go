package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"os"
	"runtime/debug"
	"syscall"
	"time"

	"github.com/go-logr/logr"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"golang.org/x/sync/errgroup"
	core "k8s.io/client-go/kubernetes/typed/core/v1"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	ctrl "sigs.k8s.io/controller-runtime"
	"sigs.k8s.io/controller-runtime/pkg/client"

	"github.com/causeway-mesh/causeway/controllers"
	"github.com/causeway-mesh/causeway/controllers/runtime/memory"
	"github.com/causeway-mesh/causeway/controllers/service/callers"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/adminapi"
	"github.com/causeway-mesh/causeway/federation/dataplane/callerfeed"
	"github.com/causeway-mesh/causeway/federation/dataplane/routefeed"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/engine"
	"github.com/causeway-mesh/causeway/federation/policystore"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/internal/hostdial"
)

// storeWriteInterval keeps an object that a controller edits without a pause to a few percent of the store's default quota.
const storeWriteInterval = 2 * time.Second

// operator is the wiring of one process.
type operator struct {
	options  *options
	log      *slog.Logger
	rest     *rest.Config
	identity *identity.Source
	engine   *engine.Engine
	api      *adminapi.Server
	hosts    hostdial.Dialer
	feed     *routefeed.Server
	callers  *callerfeed.Publisher
	warmUp   warmUp
	metrics  *prometheus.Registry
	runner   *controllers.Runner
}

func run(ctx context.Context, o *options) error {
	if err := o.validate(); err != nil {
		return err
	}
	log, err := logger(o.logLevel)
	if err != nil {
		return err
	}
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(50) // the heap is mostly caches that stay: do not leave room to double it
	}
	ctrl.SetLogger(logr.FromSlogHandler(log.With("room", "controllers").Handler()))
	config, err := restConfig(o.kubeconfig)
	if err != nil {
		return err
	}
	// All ports are opened before anything else: a port that is taken ends the
	// process here, with a message, and not somewhere in the middle of its work.
	feedListener, err := listen("--feed-address", o.feedAddress)
	if err != nil {
		return err
	}
	adminListener, err := listen("--admin-address", o.adminAddress)
	if err != nil {
		return err
	}
	gossip, err := listen("--gossip-address", o.gossipAddress)
	if err != nil {
		return err
	}
	_ = gossip.Close() // opened again when the seat is taken
	consoleListener, err := listenConsole(o.consoleAddress, log)
	if err != nil {
		return err
	}

	op := newOperator(o, log, config)
	kube, err := core.NewForConfig(config)
	if err != nil {
		return fmt.Errorf("creating the client for pods: %w", err)
	}
	group, ctx := errgroup.WithContext(ctx)
	group.Go(func() error { return op.engine.Run(ctx) })
	group.Go(func() error { return op.api.Run(ctx) })
	group.Go(func() error {
		op.hosts.Keep(ctx, func() []string { return op.engine.View().PeerAddresses() })
		return nil
	})
	group.Go(func() error { return op.feed.Serve(ctx, feedListener) })
	group.Go(func() error {
		return callers.Feed(ctx, config, o.namespace, op.callers, log.With("room", "callers"))
	})
	group.Go(func() error {
		op.warmUp.run(ctx, kube.Pods(o.namespace), log.With("room", "callers"))
		return nil
	})
	group.Go(func() error { return op.serveAdmin(ctx, adminListener) })
	group.Go(func() error { return op.runner.Run(ctx) })
	if consoleListener != nil {
		group.Go(func() error { return op.serveConsole(ctx, consoleListener) })
	}
	return group.Wait()
}

func newOperator(o *options, log *slog.Logger, config *rest.Config) *operator {
	op := &operator{options: o, log: log, rest: config, identity: identity.NewSource(), metrics: prometheus.NewRegistry()}
	op.metrics.MustRegister(collectors.NewGoCollector(), collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}))
	_, gossipPort, _ := net.SplitHostPort(o.gossipAddress)
	cfg := engine.DefaultConfig()
	cfg.Replica, cfg.GossipAddress = o.replica, net.JoinHostPort(o.podIP, gossipPort)
	cfg.WriteInterval = storeWriteInterval
	lines := newLines(o.faultMeans, o.proxy)
	dialPeer := dialByName(&op.hosts, o.proxy, lines[federation.PartGossip])
	if config != nil {
		config.Dial = lines[federation.PartAPIServer].Dial
	}
	op.engine = engine.New(cfg, engine.Deps{
		Identity: op.identity,
		ListenGossip: func() (net.Listener, error) {
			l, err := listen("--gossip-address", o.gossipAddress)
			if err != nil {
				return nil, err
			}
			return lines[federation.PartGossip].Listener(l), nil
		},
		Dial:       dialPeer,
		DialLocal:  dialByName(&op.hosts, nil, lines[federation.PartGossip]),
		Race:       race(&op.hosts, o.proxy),
		Publish:    func(t table.Table) { op.feed.Publish(t) },
		Confirm:    func(v table.Version, at time.Time) { op.feed.Confirm(v, at) },
		Silence:    func() { op.feed.Silence() },
		Order:      func(o []federation.Order) { op.feed.Order(o) },
		Sever:      lines.cutter(log),
		SeverMeans: lines.means,
		DialStore:  lines.dialStore(&op.hosts, o.proxy),
		Superseded: func(epoch uint64) { op.runner.Superseded(epoch) },
		Memory:     op.memory(), CallersUnknown: func() string { return op.callers.Lapse() },
		Log: log, Metrics: op.metrics,
	})
	op.runner = controllers.NewRunner(
		controllers.RunnerConfig{APIServer: config, Replica: o.replica, LeaseDuration: o.lease, RenewDeadline: o.renew, RetryPeriod: o.retry},
		controllers.Deps{Engine: op.engine, Namespace: o.namespace, Metrics: op.metrics, ResolvConf: resolvConf(o.kubeconfig), DialPeer: dialFunc(dialPeer),
			DialStore: lines.administerStore(&op.hosts, o.proxy), TenantLabels: o.tenantLabels, LiftDelay: o.liftDelay}, log)
	op.api = op.newAPI()
	unknown := prometheus.NewCounter(prometheus.CounterOpts{
		Name: "causeway_routefeed_unknown_messages_total", Help: "Messages from gateways that the operator skipped because it does not know their type. A gateway of a later version may send them.",
	})
	op.metrics.MustRegister(unknown)
	op.callers = callerfeed.NewPublisher(op.metrics)
	op.warmUp.callers = op.callers
	op.feed = routefeed.NewServer(routefeed.ServerDeps{
		Register:  op.callers.Register,
		OnUnknown: unknown.Inc,
		TLS:       op.identity.ServerConfig(op.ownGateway),
		OnReport: func(r table.GatewayReport) {
			op.warmUp.onReport(r)
			op.engine.OnReport(r)
		},
		OnHeartbeat: op.engine.OnHeartbeat, OnGone: op.engine.OnGone, Log: log.With("room", "routefeed"),
	})
	return op
}

// memory is where the policy store's client keeps what it knows; nil if it cannot be.
func (op *operator) memory() policystore.Memory {
	c, err := client.New(op.rest, client.Options{Scheme: controllers.Scheme()})
	if err != nil {
		op.log.Error("cannot persist the policy store's state in the cluster: it will be lost when this process restarts", "error", err)
		return nil
	}
	return memory.New(c, op.options.namespace)
}

// ownGateway admits the gateways of this cluster and nobody else to the feed.
func (op *operator) ownGateway(peer identity.ID) error {
	own, _, ok := op.identity.Own()
	if !ok {
		return identity.ErrNoIdentity
	}
	own.Role = identity.RoleGateway
	return identity.Exactly(own)(peer)
}

func listen(flag, address string) (net.Listener, error) {
	l, err := net.Listen("tcp", address)
	if errors.Is(err, syscall.EADDRINUSE) {
		return nil, fmt.Errorf("%s %s is in use by another process: stop that process, or choose another port", flag, address)
	}
	if err != nil {
		return nil, fmt.Errorf("%s %s: %w", flag, address, err)
	}
	return l, nil
}

// resolvConf is empty for an operator with a kubeconfig: it runs outside the cluster, and has other name servers than pods.
func resolvConf(kubeconfig string) string {
	if kubeconfig != "" {
		return ""
	}
	return "/etc/resolv.conf"
}

func restConfig(kubeconfig string) (*rest.Config, error) {
	var config *rest.Config
	var err error
	if kubeconfig == "" {
		config, err = rest.InClusterConfig()
	} else {
		config, err = clientcmd.BuildConfigFromFlags("", kubeconfig)
	}
	if err != nil {
		return nil, fmt.Errorf("finding the cluster's API server (--kubeconfig %q): %w", kubeconfig, err)
	}
	config.QPS, config.Burst = 100, 100 // for each kind; a new import is three writes of its ServiceImport
	config.Timeout = 0                  // watches last; requests have their own deadlines
	config.UserAgent = "causeway-operator"
	return config, nil
}
