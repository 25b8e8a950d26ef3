package ingress

import (
	"context"

	"github.com/causeway-mesh/causeway/gateway/admission"
	"github.com/causeway-mesh/causeway/gateway/endpoint"
)

func (c call) request() endpoint.Request {
	return endpoint.Request{Pod: c.pod, Cluster: c.id.Cluster, Client: c.client.Addr(), Budget: c.budget}
}

func (g *Ingress) wait(ctx context.Context, in call) endpoint.Wait {
	gone, expired := in.gone, in.expired // capturing in would move all of it to the heap
	return endpoint.Wait{Patience: g.cfg.EndpointTimeout, Gone: gone,
		Over: func(err error) bool { return ctx.Err() != nil || over(gone, expired) || admission.Scarce(err) }}
}

// over says whether nobody waits for the answer any more.
func over(gone <-chan struct{}, expired func() bool) bool {
	select {
	case <-gone:
		return true
	default:
		return expired()
	}
}
