package gateway

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/trust/identity"
	"github.com/causeway-mesh/causeway/gateway/admission"
	"github.com/causeway-mesh/causeway/gateway/ingress"
	"github.com/causeway-mesh/causeway/gateway/rules/lasttable"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/upstream/resilience"
	"github.com/causeway-mesh/causeway/internal/hostdial"
)

// Config says who this gateway is and where it listens.
type Config struct {
	// Instance is the replica's name (its pod's), at most 255 bytes.
	Instance   string
	Cluster    federation.ClusterName
	Federation string
	// Advertise is where peers reach the one port: "host:port"; the host is an IP
	// address or a name that every peer can look up, an IPv6 address in brackets.
	Advertise string
	// Local is the address on which egress ports listen.
	Local netip.Addr
	// PodIPs are the addresses of the gateway's pod, at most one of each IP family. Egress ports
	// also listen on the one whose family is not Local's.
	PodIPs []netip.Addr
	// Operators are the feeds of this cluster's operators, "host:port".
	Operators []string
	// Store is this cluster's member of the built-in policy store. Default: there is none.
	Store ingress.Store
	// ShutdownDelay is how long new connections are still taken after the end was
	// asked for, so that whoever sends clients here can learn of it first. Default 0.
	ShutdownDelay time.Duration
	// MaxShutdownDelay is up to which time ShutdownDelay is extended while local clients still connect. Default 0.
	MaxShutdownDelay time.Duration
	// Drain is how long connections may go on after that. Default 30 s.
	Drain time.Duration
	// ConnectionDrain is how long an established connection may stay at a cluster that new
	// ones no longer go to; 0 is for ever. Default 5 min.
	ConnectionDrain time.Duration
	// Bandwidth is what this gateway's connections to one cluster may take, and those from it.
	// Bulk is slowed down for it. Default: no bound.
	Bandwidth resilience.Bandwidth
	// Resilience is how much each target cluster of a service port gets. Default resilience.DefaultConfig.
	Resilience resilience.Config
	// ResponseTimeout is how long an HTTP endpoint may take from the end of a request to the header of
	// its answer. Default 0: for ever.
	ResponseTimeout time.Duration
	// SilenceTimeout is how long open connections and requests outlive a path that is down, where the
	// policy does not say. Silent tunnels are kept for as long. Default federation.DefaultSilenceTimeout; 0 resets them at once.
	SilenceTimeout time.Duration
	// LossyCongestion is the TCP congestion control for a lossy tunnel on which several streams send bulk, if
	// the kernel allows it. Empty keeps the node's. Default "bbr".
	LossyCongestion string
	// MaxPeerStreams bounds the connections that one peer cluster has at our endpoints, and
	// MaxServiceStreams those of all peers at one service port. Default 16384 each; at most
	// 16384 and 65536.
	MaxPeerStreams, MaxServiceStreams int
	// AttemptMin is how long an attempt waits for an endpoint's acceptance at least,
	// however short the round trip. Default 150 ms.
	AttemptMin time.Duration
	// FaultMeans are the means by which drills may lose traffic; an empty list is none. Default nil:
	// all of federation.DropMeans.
	FaultMeans []federation.FaultMeans
	// FeederSilence is how long the obeyed feeder may say nothing before another one
	// of the same epoch is obeyed. Default 10 s.
	FeederSilence time.Duration
	// PeerWait is how long after its first table the gateway is at most not Available while peers that
	// reach the cluster's other gateways have not connected to it. Default 0: it does not wait.
	PeerWait time.Duration
	// ProxyProtocolFrom are the load balancers whose PROXY protocol headers are accepted on the one port,
	// at most 64 networks. Default: none.
	ProxyProtocolFrom []netip.Prefix
	// MaxSourceGossip bounds the gossip streams from one source address at which no member has authenticated
	// lately, 1 to 768. Default, and 0: 64.
	MaxSourceGossip int
	// Traces says what is traced, and where the spans go. Default: off.
	Traces telemetry.TraceConfig
	// AccessLog says what is written to Deps.AccessLog. Default: nothing.
	AccessLog telemetry.AccessLogConfig

	// watchdogTick is 0, which is a second, except in tests.
	watchdogTick time.Duration
	// handshakeTimeout is 0, which leaves the ingress its defaults, except in tests.
	handshakeTimeout time.Duration
	// networkTimeout is 0, except in tests. It replaces the timeouts of about a second for dials and for silence.
	// Those of single tunnels grow with it, so that a silent path is still found before its tunnels are.
	networkTimeout time.Duration
	// egressClock is nil, which is real time, except in tests.
	egressClock func() time.Duration
}

// DefaultConfig has every default; the names and addresses are the caller's.
func DefaultConfig() Config {
	in := ingress.DefaultConfig()
	return Config{Drain: 30 * time.Second, ConnectionDrain: 5 * time.Minute, AttemptMin: 150 * time.Millisecond, FeederSilence: 10 * time.Second, SilenceTimeout: federation.DefaultSilenceTimeout,
		LossyCongestion: "bbr", Resilience: resilience.DefaultConfig(), MaxPeerStreams: in.MaxStreamsPerPeer, MaxServiceStreams: in.MaxStreamsPerService, MaxSourceGossip: in.MaxGossipPerSource}
}

// maxProxySources bounds Config.ProxyProtocolFrom, which is searched for every connection.
const maxProxySources = 64

// congestionName is what the kernel takes, or nothing.
var congestionName = regexp.MustCompile(`^[a-z0-9_]{0,15}$`)

// Validate joins all faults.
func (c Config) Validate() error {
	var errs []error
	if !congestionName.MatchString(c.LossyCongestion) {
		errs = append(errs, fmt.Errorf("congestion control %q: want a name from net.ipv4.tcp_available_congestion_control, such as bbr, or none", c.LossyCongestion))
	}
	if c.Instance == "" || len(c.Instance) > 255 {
		errs = append(errs, fmt.Errorf("instance %q: want 1 to 255 bytes", c.Instance))
	}
	if c.Cluster == "" || len(c.Cluster) > 63 {
		errs = append(errs, fmt.Errorf("cluster %q: want 1 to 63 bytes", c.Cluster))
	}
	if c.Federation == "" {
		errs = append(errs, errors.New("the federation's name is empty"))
	}
	if err := checkAddress(c.Advertise); err != nil {
		errs = append(errs, fmt.Errorf("advertised address %q: %w", c.Advertise, err))
	}
	if !c.Local.IsValid() {
		errs = append(errs, errors.New("the local address of the egress ports is not set"))
	}
	if err := checkPodIPs(c.PodIPs); err != nil {
		errs = append(errs, fmt.Errorf("pod IPs %v: %w", c.PodIPs, err))
	}
	if c.AttemptMin <= 0 {
		errs = append(errs, errors.New("the minimum timeout of an attempt (AttemptMin) must be positive"))
	}
	if c.Drain < 0 || c.ConnectionDrain < 0 || c.ResponseTimeout < 0 || c.ShutdownDelay < 0 || c.MaxShutdownDelay < 0 || c.FeederSilence <= 0 {
		errs = append(errs, errors.New("drain times, shutdown delay and response timeout must not be negative, and the timeout for a silent operator (FeederSilence) must be positive"))
	}
	if in := ingress.DefaultConfig(); min(c.MaxPeerStreams, c.MaxServiceStreams) < 1 || c.MaxPeerStreams > in.MaxTunnels || c.MaxServiceStreams > in.MaxStreams {
		errs = append(errs, fmt.Errorf("%d streams of a peer and %d of a service: want 1 to %d, and 1 to %d", c.MaxPeerStreams, c.MaxServiceStreams, in.MaxTunnels, in.MaxStreams))
	}
	if most := ingress.DefaultConfig().MaxGossip * 3 / 4; c.MaxSourceGossip < 0 || c.MaxSourceGossip > most {
		errs = append(errs, fmt.Errorf("%d gossip streams of a source: want 1 to %d", c.MaxSourceGossip, most))
	}
	if len(c.ProxyProtocolFrom) > maxProxySources {
		errs = append(errs, fmt.Errorf("%d networks may send the PROXY protocol: want at most %d", len(c.ProxyProtocolFrom), maxProxySources))
	}
	return errors.Join(append(errs, c.Bandwidth.Validate(), c.Resilience.Validate(), c.Store.Validate(), c.Traces.Validate(), c.AccessLog.Validate())...)
}

func checkPodIPs(ips []netip.Addr) error {
	if slices.ContainsFunc(ips, func(ip netip.Addr) bool { return !ip.IsValid() || ip.IsUnspecified() }) {
		return errors.New("want addresses that a client can reach")
	}
	if len(ips) > 2 || len(ips) == 2 && sameFamily(ips[0], ips[1]) {
		return errors.New("want at most one IPv4 and one IPv6 address")
	}
	return nil
}

func sameFamily(a, b netip.Addr) bool { return a.Unmap().Is4() == b.Unmap().Is4() }

// secondLocal is the pod's address of the other IP family; invalid is none. An unspecified Local
// listens on both families already.
func (c Config) secondLocal() netip.Addr {
	for _, ip := range c.PodIPs {
		if !sameFamily(ip, c.Local) && !c.Local.IsUnspecified() {
			return ip
		}
	}
	return netip.Addr{}
}

// localIPs are the addresses on which egress ports listen, Local first.
func (c Config) localIPs() []string {
	if second := c.secondLocal(); second.IsValid() {
		return []string{c.Local.String(), second.String()}
	}
	return []string{c.Local.String()}
}

// checkAddress refuses what no peer could dial.
func checkAddress(address string) error {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return errors.New("want host:port, an IPv6 address in brackets")
	}
	if ip, err := netip.ParseAddr(host); host == "" || err == nil && ip.IsUnspecified() {
		return fmt.Errorf("%q is no host that a peer can reach", host)
	}
	if n, err := strconv.ParseUint(port, 10, 16); err != nil || n == 0 {
		return fmt.Errorf("%q is no port from 1 to 65535", port)
	}
	return nil
}

// Deps is what a gateway works with.
type Deps struct {
	Identity *identity.Source
	// Listener is the one port; Run closes it.
	Listener net.Listener
	// Room watches the process's memory and descriptors; nil is boundless, for tests.
	Room *admission.Room
	// Listen opens an egress port; nil is net.ListenTCP.
	Listen func(netip.AddrPort) (*net.TCPListener, error)
	// Lookup resolves the hostnames of peer gateways; nil is the system's resolver.
	Lookup func(ctx context.Context, name string) ([]netip.Addr, error)
	// Proxy leads to the peers that it takes; nil is none.
	Proxy *hostdial.Proxy
	// Last keeps the table for the next start; nil keeps none.
	Last    *lasttable.Keeper
	Log     *slog.Logger
	Metrics prometheus.Registerer
	// AccessLog takes the JSON access log, if Config.AccessLog enables it. It may block.
	AccessLog io.Writer
}
