package ingress

import (
	"context"

	"github.com/causeway-mesh/causeway/federation/routing"
	"github.com/causeway-mesh/causeway/gateway/admission"
	"github.com/causeway-mesh/causeway/gateway/endpoint"
	"github.com/causeway-mesh/causeway/gateway/socket"
)

// dial connects to an endpoint, unless the opener gives up first.
func (g *Ingress) dial(ctx context.Context, in call, served routing.Served) (*socket.Conn, error) {
	r := endpoint.Request{Pod: in.pod, Cluster: in.id.Cluster, Client: in.client.Addr(), Budget: in.budget}
	return endpoint.Connect(ctx, served, r, endpoint.Wait{Patience: g.cfg.EndpointTimeout, Gone: in.gone,
		Over: func(err error) bool { return ctx.Err() != nil || over(in) || admission.Scarce(err) }})
}

// over says whether nobody waits for the answer any more.
func over(in call) bool {
	select {
	case <-in.gone:
		return true
	default:
		return in.expired()
	}
}
