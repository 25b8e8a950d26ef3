package main

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"strings"
	"time"

	"github.com/spf13/pflag"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/sever"
	"github.com/causeway-mesh/causeway/gateway"
)

type options struct {
	instance       string
	cluster        string
	federation     string
	listen         string
	advertise      string
	local          string
	podIPs         []string
	operators      []string
	identityDir    string
	adminAddress   string
	logLevel       string
	delay          time.Duration
	drain          time.Duration
	stateDir       string
	handover       string
	connDrain      time.Duration
	limits         gateway.Config // those of its fields that bindLimits names; the others have their defaults
	classBandwidth map[string]int64
	fullHandshakes bool
	pprof          bool
}

func defaultOptions() *options {
	host, _ := os.Hostname()
	return &options{
		instance: envOr("POD_NAME", host), cluster: os.Getenv("CAUSEWAY_CLUSTER"), federation: os.Getenv("CAUSEWAY_FEDERATION"),
		listen: ":15443", advertise: os.Getenv("CAUSEWAY_ADVERTISE"), local: os.Getenv("POD_IP"),
		operators:    []string{"causeway-operator.causeway-system.svc:15010"},
		identityDir:  "/var/run/causeway/identity",
		stateDir:     "/var/run/causeway/state",
		adminAddress: ":8081", logLevel: "info", drain: gateway.DefaultConfig().Drain, connDrain: gateway.DefaultConfig().ConnectionDrain,
		limits: gateway.DefaultConfig(),
	}
}

func (o *options) bind(f *pflag.FlagSet) {
	f.StringVar(&o.instance, "instance", o.instance, "this replica's name: its pod's (POD_NAME)")
	f.StringVar(&o.cluster, "cluster", o.cluster, "the cluster's name in the federation (CAUSEWAY_CLUSTER); empty: what the certificate says")
	f.StringVar(&o.federation, "federation", o.federation, "the federation's name (CAUSEWAY_FEDERATION); empty: what the certificate says")
	f.StringVar(&o.listen, "listen", o.listen, "the one port for other clusters")
	f.StringVar(&o.advertise, "advertise", o.advertise, "host:port at which other clusters reach it, a host name allowed (CAUSEWAY_ADVERTISE); empty: --local-address and the port of --listen")
	f.StringVar(&o.local, "local-address", o.local, "address on which egress ports listen (POD_IP)")
	f.StringSliceVar(&o.podIPs, "pod-ips", strings.FieldsFunc(os.Getenv("POD_IPS"), func(r rune) bool { return r == ',' }), "the pod's addresses (default $POD_IPS), comma-separated, at most one of each IP family: egress ports also listen on the one whose family is not that of --local-address")
	f.StringSliceVar(&o.operators, "operators", o.operators, "route feeds of this cluster's operators, host:port each; a name may stand for several")
	f.StringVar(&o.identityDir, "identity-dir", o.identityDir, "directory with tls.crt, tls.key and ca.crt, as a Secret is mounted")
	f.StringVar(&o.adminAddress, "admin-address", o.adminAddress, "health, metrics and configuration (plain HTTP, read only)")
	f.StringVar(&o.logLevel, "log-level", o.logLevel, "debug, info, warn or error")
	f.DurationVar(&o.delay, "shutdown-delay", o.delay, "how long new connections are still taken after SIGTERM, while /readyz already says no; pods want some seconds")
	f.DurationVar(&o.drain, "drain-timeout", o.drain, "how long connections may go on after SIGTERM and --shutdown-delay")
	f.StringVar(&o.stateDir, "state-dir", o.stateDir, "directory of this replica alone for the last route table, with which it serves after a restart until an operator speaks; none is kept where it does not exist")
	f.StringVar(&o.handover, "handover", o.handover, "Unix socket at which a new process on this host takes this one's ports over, and at which it looks for its predecessor; empty: neither")
	f.DurationVar(&o.connDrain, "connection-drain", o.connDrain, "how long an established connection may stay at a cluster that new ones no longer go to (twice as long while in use); 0 is for ever")
	f.BoolVar(&o.fullHandshakes, "full-handshakes", false, "deprecated, and without effect: every tunnel has a key exchange of its own")
	f.BoolVar(&o.pprof, "pprof", false, "serve /debug/pprof on the admin address")
	o.bindLimits(f)
}

func (o *options) bindLimits(f *pflag.FlagSet) {
	c, r := &o.limits, &o.limits.Resilience
	f.Int64Var(&c.Bandwidth.Cluster, "cluster-bandwidth", 0, "bytes per second that this gateway's connections to one cluster may take together, and those from it: bulk is slowed down for it, never the interactive; 0 is no bound")
	f.StringToInt64Var(&o.classBandwidth, "class-bandwidth", nil, "bytes per second, as --cluster-bandwidth, for the services whose RoutingPolicy has a priority: Low=1000000,Normal=50000000")
	f.DurationVar(&c.ResponseTimeout, "http-response-timeout", 0, "how long an HTTP or gRPC endpoint may take from the end of a request to the header of its answer, where no RoutingPolicy sets http.perTryTimeout; 0 is for ever")
	f.IntVar(&r.RetryPercent, "retry-budget-percent", r.RetryPercent, "part of a service's first attempts at a cluster that may be tried there again")
	f.IntVar(&r.RetryMin, "retry-budget-min", r.RetryMin, "retries a second beyond --retry-budget-percent")
	f.IntVar(&r.MaxConnections, "max-target-connections", r.MaxConnections, "circuit breaker: connections to one service port in one cluster")
	f.IntVar(&r.MaxPending, "max-target-pending", r.MaxPending, "circuit breaker: attempts at one service port in one cluster that have no answer yet")
	f.IntVar(&r.MaxRequests, "max-target-requests", r.MaxRequests, "circuit breaker: HTTP requests under way at one service port in one cluster")
	f.IntVar(&c.MaxPeerStreams, "max-peer-streams", c.MaxPeerStreams, "connections that one peer cluster may have at this cluster's endpoints")
	f.IntVar(&c.MaxServiceStreams, "max-service-streams", c.MaxServiceStreams, "connections that all peers may have at one service port")
}

// config joins all faults of the flags. What is empty is filled in later: the names
// by the identity, the advertised address by the listener.
func (o *options) config() (gateway.Config, error) {
	cfg := o.limits
	cfg.Instance, cfg.Cluster, cfg.Federation = o.instance, federation.ClusterName(o.cluster), o.federation
	cfg.Advertise, cfg.Operators, cfg.ShutdownDelay, cfg.Drain, cfg.ConnectionDrain = o.advertise, o.operators, o.delay, o.drain, o.connDrain
	cfg.Bandwidth.Classes = map[federation.Priority]int64{}
	for class, limit := range o.classBandwidth {
		cfg.Bandwidth.Classes[federation.Priority(class)] = limit
	}
	var errs []error
	var err error
	if cfg.Local, err = netip.ParseAddr(o.local); err != nil {
		errs = append(errs, fmt.Errorf("--local-address %q is not an IP address: set it, or POD_IP", o.local))
	} else if o.advertise == "" && cfg.Local.IsUnspecified() {
		errs = append(errs, fmt.Errorf("--local-address %s is no address that peers can reach: set it, or --advertise", o.local))
	}
	if cfg.FaultMeans, err = sever.ParseMeans(os.Getenv(sever.MeansVariable)); err != nil {
		errs = append(errs, err)
	}
	for _, text := range o.podIPs {
		ip, err := netip.ParseAddr(strings.TrimSpace(text))
		if err != nil {
			errs = append(errs, fmt.Errorf("--pod-ips: %q is not an IP address: give the pod's status.podIPs, comma-separated", text))
		}
		cfg.PodIPs = append(cfg.PodIPs, ip)
	}
	for flag, addr := range map[string]string{"--listen": o.listen, "--admin-address": o.adminAddress} {
		if _, _, err := net.SplitHostPort(addr); err != nil {
			errs = append(errs, fmt.Errorf("%s %q: want host:port or :port", flag, addr))
		}
	}
	if info, err := os.Stat(o.identityDir); err == nil && !info.IsDir() {
		errs = append(errs, fmt.Errorf("--identity-dir %s is not a directory", o.identityDir))
	}
	if len(errs) == 0 {
		errs = append(errs, complete(cfg).Validate())
	}
	return cfg, errors.Join(errs...)
}

// complete stands in for what is not known yet, so that the rest can be validated
// before the process waits for anything.
func complete(cfg gateway.Config) gateway.Config {
	cfg.Cluster = cmp.Or(cfg.Cluster, "from-the-certificate")
	cfg.Federation = cmp.Or(cfg.Federation, "from-the-certificate")
	cfg.Advertise = cmp.Or(cfg.Advertise, "192.0.2.1:1")
	return cfg
}

// reachable is where peers reach us when nothing else is said: our own address, and
// the port that the listener has in fact.
func reachable(local netip.Addr, listener net.Addr) string {
	_, port, _ := net.SplitHostPort(listener.String()) // a listener's address always has a port
	return net.JoinHostPort(local.String(), port)
}

func envOr(key, fallback string) string {
	if v := strings.TrimSpace(os.Getenv(key)); v != "" {
		return v
	}
	return fallback
}
