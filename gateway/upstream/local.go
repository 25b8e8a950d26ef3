package upstream

import (
	"context"
	"errors"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/gateway/admission"
	"github.com/causeway-mesh/causeway/gateway/pods/endpoint"
	"github.com/causeway-mesh/causeway/gateway/proxy/httpproxy"
	"github.com/causeway-mesh/causeway/gateway/proxy/udp"
	"github.com/causeway-mesh/causeway/gateway/socket"
	"github.com/causeway-mesh/causeway/gateway/telemetry"
	"github.com/causeway-mesh/causeway/gateway/tunnel"
)

// openLocal connects to a pod of this cluster.
func (s *Search) openLocal(ctx context.Context) (up Conn, err error) {
	c := s.Connector
	if c.deps.Opening != nil {
		if err := c.deps.Opening(ctx, s.Table.Self, "", s.Route.Port.Service, c.cfg.EndpointTimeout); err != nil {
			return Conn{}, err
		}
	}
	switch {
	case s.Route.Port.Protocol == federation.UDP:
		up.UDP, err = udp.Dial(c.deps.Pods, c.deps.Table().Served[s.Route.Port], s.endpointRequest(), c.deps.Room, c.deps.Recorder.UDP(telemetry.Egress, s.Route.Port))
	case s.GatewayOnly:
		if len(c.deps.Table().Served[s.Route.Port].Endpoints) == 0 {
			err = endpoint.ErrNone
		}
	case s.Request.Version != 0:
		up.Pooled, err = s.pickPod(ctx)
	default:
		up.Endpoint, err = s.dialEndpoint(ctx)
	}
	if errors.Is(err, ErrNoCapacity) {
		c.deps.Paths.Shrink()
	}
	return up, err
}

// dialEndpoint opens a TCP connection, and sends the PROXY protocol's header if the service asks for it.
func (s *Search) dialEndpoint(ctx context.Context) (*socket.Conn, error) {
	deps, served := &s.Connector.deps, s.Connector.deps.Table().Served[s.Route.Port]
	conn, err := deps.Pods.Connect(ctx, served, s.endpointRequest(), s.endpointWait(ctx))
	if err != nil {
		return nil, err
	}
	if deps.Room.Reserved(conn) {
		tunnel.Reset(conn)
		return nil, ErrNoCapacity
	}
	if served.ProxyProtocol {
		if _, err := conn.Write(socket.ProxyHeader(s.Client, conn.RemoteAddr())); err != nil {
			tunnel.Reset(conn)
			return nil, err
		}
	}
	return conn, nil
}

// pickPod takes a connection for one request from the pool.
func (s *Search) pickPod(ctx context.Context) (*httpproxy.PodExchange, error) {
	c := s.Connector
	x, err := c.httpPods.Open(ctx, s.Route.Port, httpproxy.NewWant(&s.Request, c.deps.Table().Served[s.Route.Port], s.endpointRequest(), s.endpointWait(ctx)))
	if errors.Is(err, httpproxy.ErrNoCapacity) {
		err = ErrNoCapacity
	}
	return x, err
}

func (s *Search) endpointRequest() endpoint.Request {
	return endpoint.Request{Pod: s.Route.Pod, Cluster: s.Table.Self, Client: s.Client.Addr(), Budget: s.Connector.cfg.ConnectBudget,
		Session: s.Session.PodKey(), SessionPod: s.Session.Pod(s.Table.Self)}
}

// PodOf returns the ID of the pod that a session has once its connection has been accepted; 0 is unknown.
func (s *Search) PodOf(up *Conn) uint32 {
	if up.Stream != nil {
		return up.Stream.SessionPod()
	}
	deps := &s.Connector.deps
	return deps.Pods.PodToPin(new(deps.Table().Served[s.Route.Port]), s.Session.Pod(s.Table.Self), up.Endpoint.Remote())
}

func (s *Search) endpointWait(ctx context.Context) endpoint.Wait {
	return endpoint.Wait{Patience: s.Connector.cfg.EndpointTimeout, Over: func(err error) bool { return ctx.Err() != nil || admission.Scarce(err) }}
}
