package transit

import (
	"context"
	"errors"

	"github.com/prometheus/client_golang/prometheus"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/admission"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

const (
	// MaxTunnels bounds the tunnels that one gateway relays.
	MaxTunnels = 4096
	// MaxClusterTunnels bounds those of one calling cluster.
	MaxClusterTunnels = 512
)

// Relay joins streams between other members.
type Relay struct {
	paths *tunnel.Set
	limit *admission.Limit[federation.ClusterName]
	bytes *prometheus.CounterVec
}

// NewRelay registers its metrics, unless the registerer is nil.
func NewRelay(paths *tunnel.Set, metrics prometheus.Registerer) *Relay {
	r := &Relay{paths: paths, limit: admission.NewLimit[federation.ClusterName](MaxTunnels, MaxClusterTunnels)}
	r.bytes = prometheus.NewCounterVec(prometheus.CounterOpts{
		Name: "causeway_transit_bytes_total", Help: "Bytes that this gateway has relayed between other clusters.",
	}, []string{"from", "to"})
	if metrics != nil {
		metrics.MustRegister(r.bytes, prometheus.NewGaugeFunc(prometheus.GaugeOpts{
			Name: "causeway_transit_tunnels", Help: "Tunnels that this gateway relays between other clusters.",
		}, func() float64 { return float64(r.limit.InUse()) }))
	}
	return r
}

// Serve relays a stream that a gateway of the member from has opened, until it ends. It returns 0 then, or else
// the reason with which the caller is to refuse the stream.
func (r *Relay) Serve(ctx context.Context, in *tunnel.Incoming, from federation.ClusterName) tunnel.Reason {
	to, _ := Target(in.Request.Port)
	path := r.paths.Find(to, in.Request.Pod)
	switch {
	case path == nil || to == from:
		return tunnel.NotAMember
	case !path.Works():
		return tunnel.NoEndpoint
	case !r.limit.Take(from):
		return tunnel.Full
	}
	defer r.limit.Give(from)
	onward, err := openFor(ctx, in, path, to)
	if nack, refused := errors.AsType[*tunnel.NackError](err); refused && (nack.Reason == tunnel.Refused || nack.Reason == tunnel.Full) {
		return nack.Reason
	} else if err != nil {
		return tunnel.NoEndpoint
	}
	defer onward.Close() //nolint:errcheck // never fails
	if in.Accept(0) == nil {
		_, _ = in.Relay(&counted{Conn: onward, there: r.bytes.WithLabelValues(string(from), string(to)), back: r.bytes.WithLabelValues(string(to), string(from))})
	}
	return 0
}

// openFor opens the second stream, unless the opener of the first gives up.
func openFor(ctx context.Context, in *tunnel.Incoming, path *tunnel.Path, to federation.ClusterName) (*tunnel.Conn, error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		select {
		case <-in.Done():
			cancel()
		case <-ctx.Done():
		}
	}()
	return open(ctx, path, to, in.Request.Pod)
}

// counted is the second stream.
type counted struct {
	*tunnel.Conn
	there, back prometheus.Counter
}

func (c *counted) Write(p []byte) (int, error) {
	n, err := c.Conn.Write(p)
	c.there.Add(float64(n))
	return n, err
}

func (c *counted) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	c.back.Add(float64(n))
	return n, err
}

// Take hides that of tunnel.Conn, which would not be counted.
func (c *counted) Take(p []byte) (int, error) {
	n, err := c.Conn.Take(p)
	c.back.Add(float64(n))
	return n, err
}
