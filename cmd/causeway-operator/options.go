package main

import (
	"errors"
	"fmt"
	"net"
	"os"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/causeway-mesh/causeway/controllers/runtime/tenantlabels"
	"github.com/causeway-mesh/causeway/controllers/service/export"
	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/sever"
	"github.com/causeway-mesh/causeway/gateway/admission"
	"github.com/causeway-mesh/causeway/internal/hostdial"
)

// options are the operator's flags; the environment gives what a pod knows of
// itself through the downward API.
type options struct {
	replica       string
	namespace     string
	podIP         string
	kubeconfig    string
	feedAddress   string
	gossipAddress string
	adminAddress  string
	logLevel      string
	lease         time.Duration
	renew         time.Duration
	retry         time.Duration
	pprof         bool
	// faultMeans are what drills may use here; validate reads them from the environment.
	faultMeans []federation.FaultMeans
	// proxy leads to other clusters; nil is none. Also from the environment.
	proxy *hostdial.Proxy
	// loopbackOnly keeps all but health and metrics off the pod's address; also from the environment.
	loopbackOnly bool
	// tenantLabels go on the objects in tenants' namespaces; also from the environment.
	tenantLabels *tenantlabels.Setting
	// liftDelay is controllers.Deps.LiftDelay; also from the environment.
	liftDelay time.Duration
	// consoleAddress is empty if the console is off.
	consoleAddress string
}

func defaultOptions() *options {
	host, _ := os.Hostname()
	return &options{
		replica:     envOr("POD_NAME", host),
		namespace:   envOr("POD_NAMESPACE", "causeway-system"),
		podIP:       os.Getenv("POD_IP"),
		feedAddress: ":15010", gossipAddress: ":15011", adminAddress: ":8080", logLevel: "info",
		consoleAddress: consoleAddressFromEnv(),
		// A standby looks after up to 2.2 times retry, and has to see both the last renewal and the lease's end.
		lease: 6 * time.Second, renew: 4 * time.Second, retry: 750 * time.Millisecond,
	}
}

func (o *options) bind(f *pflag.FlagSet) {
	f.StringVar(&o.replica, "replica", o.replica, "name of this replica; must be its pod's name (env POD_NAME)")
	f.StringVar(&o.namespace, "namespace", o.namespace, "namespace in which Causeway is installed (env POD_NAMESPACE)")
	f.StringVar(&o.podIP, "pod-ip", o.podIP, "IP address at which the cluster's gateways reach this replica; required (env POD_IP)")
	f.StringVar(&o.kubeconfig, "kubeconfig", "", "path to the cluster's kubeconfig file (default: the pod's service account)")
	f.StringVar(&o.feedAddress, "feed-address", o.feedAddress, "listen address for gateways, which get their route tables there")
	f.StringVar(&o.gossipAddress, "gossip-address", o.gossipAddress, "listen address for gossip from other clusters, which the gateways forward")
	f.StringVar(&o.adminAddress, "admin-address", o.adminAddress, "listen address for health checks, metrics and the read-only API (plain HTTP); env CAUSEWAY_ADMIN_LOOPBACK_ONLY=true serves the API to loopback only")
	f.StringVar(&o.consoleAddress, "console-address", o.consoleAddress, "listen address for the web console, which has no login of its own; "+defaultConsoleAddress+" unless set, and empty turns it off (env CAUSEWAY_CONSOLE_ADDRESS)")
	f.StringVar(&o.logLevel, "log-level", o.logLevel, "log level: debug, info, warn or error")
	f.DurationVar(&o.lease, "leader-lease", o.lease, "how long another replica waits before it takes over a Lease that is not renewed")
	f.DurationVar(&o.renew, "leader-renew", o.renew, "how long the leader tries to renew the Lease before it gives up; less than --leader-lease")
	f.DurationVar(&o.retry, "leader-retry", o.retry, "interval between attempts to acquire or renew the Lease; less than --leader-renew")
	f.BoolVar(&o.pprof, "pprof", false, "serve /debug/pprof on the admin address")
}

func (o *options) validate() error {
	var errs []error
	var err error
	if o.faultMeans, err = sever.ParseMeans(os.Getenv(sever.MeansVariable)); err != nil {
		errs = append(errs, err)
	}
	if o.proxy, err = hostdial.ProxyFromEnv(os.Getenv); err != nil {
		errs = append(errs, err)
	}
	if o.loopbackOnly, err = admission.LoopbackOnlyFromEnv(); err != nil {
		errs = append(errs, err)
	}
	if o.tenantLabels, err = tenantlabels.FromEnv(os.Getenv); err != nil {
		errs = append(errs, err)
	}
	if o.liftDelay, err = export.ParseLiftDelay(os.Getenv(export.LiftDelayVariable)); err != nil {
		errs = append(errs, err)
	}
	if o.replica == "" {
		errs = append(errs, errors.New("--replica is empty: set it, or POD_NAME"))
	}
	if net.ParseIP(o.podIP) == nil {
		errs = append(errs, fmt.Errorf("--pod-ip %q is not an IP address: set it, or POD_IP", o.podIP))
	}
	if o.retry <= 0 || o.renew <= o.retry || o.lease <= o.renew {
		errs = append(errs, fmt.Errorf("leader election needs --leader-lease %s > --leader-renew %s > --leader-retry %s > 0", o.lease, o.renew, o.retry))
	}
	for flag, addr := range map[string]string{"--feed-address": o.feedAddress, "--gossip-address": o.gossipAddress, "--admin-address": o.adminAddress} {
		if _, _, err := net.SplitHostPort(addr); err != nil {
			errs = append(errs, fmt.Errorf("%s %q: want host:port or :port", flag, addr))
		}
	}
	return errors.Join(errs...)
}

func envOr(key, fallback string) string {
	if v := strings.TrimSpace(os.Getenv(key)); v != "" {
		return v
	}
	return fallback
}
