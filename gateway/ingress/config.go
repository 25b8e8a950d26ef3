package ingress

import (
	"errors"
	"fmt"
	"runtime"
	"time"

	"github.com/causeway-mesh/causeway/federation"
)

// Config bounds and times the ingress.
type Config struct {
	Federation string
	Cluster    federation.ClusterName
	Instance   string
	// HelloTimeout bounds the ClientHello, HandshakeTimeout the whole handshake; both
	// count from the connection's acceptance.
	HelloTimeout, HandshakeTimeout time.Duration
	// MaxHandshakes bounds connections that are not authenticated yet, in all and
	// per source address. More are reset at once. Sources that have not proved
	// themselves lately may have three quarters of them; one that has may have a third of
	// MaxHandshakes beyond its own.
	MaxHandshakes, MaxHandshakesPerSource int
	// HandshakeWork is how many handshakes may do public-key work at the same time; the
	// others wait, so that streams under way keep the other processors.
	HandshakeWork int
	// MaxAnswered bounds the handshakes of sources that have not proved themselves which are past their
	// ClientHello. More wait, and make those give way that have taken longer than AnsweredGrace.
	MaxAnswered   int
	AnsweredGrace time.Duration
	// MaxGossip bounds gossip streams being passed through, in all and per source. A source that
	// has proved itself lately may have three quarters of MaxGossip.
	MaxGossip, MaxGossipPerSource int
	// GossipIdle ends a gossip stream on which nothing moves.
	GossipIdle time.Duration
	// Store is this cluster's member of the built-in policy store. Default: there is none.
	Store Store
	// MaxTunnels bounds tunnels per peer cluster.
	MaxTunnels int
	// MaxStreams bounds streams being served, MaxStreamsPerPeer those of one cluster,
	// MaxStreamsPerService those to one service port; more get NACK(Full).
	MaxStreams, MaxStreamsPerPeer, MaxStreamsPerService int
	// EndpointTimeout bounds dialling one endpoint.
	EndpointTimeout time.Duration
	// Keepalive is the interval at which tunnels are asked for a sign of life; one that
	// gives none within Silence is closed at the next. Silence is the shorter one.
	Keepalive, Silence time.Duration
	// LossyCongestion is that of each tunnel.Config.
	LossyCongestion string
	// Drain is how long streams may go on after Run's context has ended.
	Drain time.Duration
}

// DefaultConfig has no names; the caller sets them.
func DefaultConfig() Config {
	return Config{
		HelloTimeout: 5 * time.Second, HandshakeTimeout: 10 * time.Second,
		MaxHandshakes: 2048, MaxHandshakesPerSource: 512, HandshakeWork: max(1, runtime.GOMAXPROCS(0)/2),
		MaxAnswered: 256, AnsweredGrace: time.Second,
		MaxGossip: 1024, MaxGossipPerSource: 64, GossipIdle: 2 * time.Minute,
		MaxTunnels: 16384, MaxStreams: 65536, MaxStreamsPerPeer: 16384, MaxStreamsPerService: 16384,
		EndpointTimeout: time.Second, Keepalive: 3 * time.Second, Silence: 2 * time.Second, Drain: 30 * time.Second,
	}
}

// Validate joins all faults.
func (c Config) Validate() error {
	var errs []error
	if c.Federation == "" || c.Cluster == "" || c.Instance == "" {
		errs = append(errs, fmt.Errorf("federation %q, cluster %q and instance %q must be named", c.Federation, c.Cluster, c.Instance))
	}
	if c.HelloTimeout <= 0 || c.HandshakeTimeout < c.HelloTimeout || c.AnsweredGrace <= 0 || c.GossipIdle <= 0 || c.EndpointTimeout <= 0 || c.Silence <= 0 || c.Keepalive < c.Silence || c.Drain < 0 {
		errs = append(errs, errors.New("ingress times must be positive"))
	}
	if min(c.MaxHandshakes, c.MaxHandshakesPerSource, c.HandshakeWork, c.MaxAnswered, c.MaxGossip, c.MaxGossipPerSource, c.MaxTunnels,
		c.MaxStreams, c.MaxStreamsPerPeer, c.MaxStreamsPerService) < 1 {
		errs = append(errs, errors.New("ingress limits must be at least 1"))
	}
	return errors.Join(append(errs, c.Store.Validate())...)
}
