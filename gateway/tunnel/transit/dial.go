package transit

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// namespace is no DNS label, so no service has it. A gateway without transit refuses its ports like any that is not exported.
const namespace = "transit.causeway"

// openTimeout bounds the wait for a stream's answer. The path's dialer gives up sooner as a rule.
const openTimeout = 15 * time.Second

// Port is what a stream asks for that is to carry a tunnel to a cluster.
func Port(target federation.ClusterName) federation.ServicePort {
	return federation.ServicePort{Service: federation.ServiceName{Namespace: namespace, Name: string(target)}, Port: 1}
}

// Target is the reverse of Port; ok is false for a service's port.
func Target(port federation.ServicePort) (target federation.ClusterName, ok bool) {
	return federation.ClusterName(port.Service.Name), port.Service.Namespace == namespace
}

// direct are the paths to a peer's gateways that work.
func direct(paths *tunnel.Set, peer table.Peer) (out []*tunnel.Path) {
	for _, g := range peer.Gateways {
		if p := paths.Path(tunnel.KeyOf(peer.Cluster, g)); p != nil && p.Works() {
			out = append(out, p)
		}
	}
	return out
}

// Dial returns a connection to the gateway of k, through a gateway of k.Via. The caller authenticates it.
func Dial(ctx context.Context, paths *tunnel.Set, t *table.Table, k tunnel.Key) (net.Conn, error) {
	relays := direct(paths, t.Peers[k.Via])
	load := func(p *tunnel.Path) int {
		v := p.View()
		if v.Draining || v.Suspect || slices.Contains(t.Peers[k.Via].Drained, v.Instance) {
			return tunnel.MaxStreams + v.Load()
		}
		return v.Load()
	}
	slices.SortFunc(relays, func(a, b *tunnel.Path) int { return cmp.Compare(load(a), load(b)) })
	err := errors.New("none of its gateways is reached")
	for _, relay := range relays {
		var conn *tunnel.Conn
		if conn, err = open(ctx, relay, k.Cluster, k.Instance); err == nil {
			return conn, nil
		}
		if ctx.Err() != nil {
			break
		}
	}
	if nack, refused := errors.AsType[*tunnel.NackError](err); refused && refusals[nack.Reason] != "" {
		return nil, fmt.Errorf("relay %s: %s: %w", k.Via, refusals[nack.Reason], err)
	}
	return nil, fmt.Errorf("relay %s: %w", k.Via, err)
}

// refusals say what a relay's NACK means.
var refusals = map[tunnel.Reason]string{
	tunnel.NoTransit:  "it does not relay: set spec.gateway.transit in its MeshFederation",
	tunnel.NotAMember: "the target is no gateway of a member there",
	tunnel.SecondHop:  "a relayed tunnel is not relayed again",
	tunnel.NoEndpoint: "it does not reach the target either",
	tunnel.Full:       "it or the target is at its limit of relayed tunnels",
	tunnel.Refused:    "it or the target has refused the stream",
}

// open asks the gateway at the end of a direct path for a stream to a target gateway.
func open(ctx context.Context, p *tunnel.Path, target federation.ClusterName, instance string) (*tunnel.Conn, error) {
	ctx, cancel := context.WithTimeout(ctx, openTimeout)
	defer cancel()
	// The ends of the relayed tunnel decide how long a silence its own streams outlive.
	s, _, err := p.Open(ctx, tunnel.Open{Port: Port(target), Pod: instance, Budget: openTimeout, SilenceTimeout: tunnel.MaxSilenceTimeout})
	if err != nil {
		return nil, err
	}
	if err := s.Await(ctx); err != nil {
		s.Abort()
		return nil, err
	}
	return s.Conn()
}
