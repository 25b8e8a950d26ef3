package podwatch

import (
	"context"

	"github.com/causeway-mesh/causeway/federation/table"
	"github.com/causeway-mesh/causeway/gateway/endpoint"
	"github.com/causeway-mesh/causeway/gateway/socket"
)

// Connect is endpoint.Connect among the pods that are not set aside, and then among those that only fail
// the health check. It watches the one that it reaches.
func (w *Watch) Connect(ctx context.Context, served table.Served, r endpoint.Request, wait endpoint.Wait) (*socket.Conn, error) {
	if w == nil || r.Pod != "" || len(served.Endpoints) < 2 {
		return endpoint.Connect(ctx, served, r, wait)
	}
	aside, some := w.Aside(served), served
	some.Endpoints = without(served.Endpoints, aside)
	c, err := w.connect(ctx, served, some, r, w.Dialing(served, wait))
	if err != nil && len(aside) > 0 && !wait.Over(err) {
		if some.Endpoints = without(aside, w.silent(served)); len(some.Endpoints) > 0 {
			c, err = endpoint.Connect(ctx, some, r, w.Dialing(served, wait))
		}
	}
	if err == nil {
		w.Dialed(served, c)
	}
	return c, err
}

// connect dials one of some of served's endpoints. Without affinity it begins with one that is not degraded, of the preferred
// zone if that has any.
func (w *Watch) connect(ctx context.Context, served, some table.Served, r endpoint.Request, wait endpoint.Wait) (*socket.Conn, error) {
	if served.Affinity {
		return endpoint.Connect(ctx, some, r, wait)
	}
	pods := w.compared.of(served.Port)
	c, err := endpoint.DialFrom(ctx, some.Endpoints, pods.draw(served, some.Endpoints, w.Preferred(&served)), wait)
	if err == nil {
		pods.dialed(c)
	}
	return c, err
}

// Dialing returns wait such that an endpoint whose dial times out becomes suspect.
func (w *Watch) Dialing(served table.Served, wait endpoint.Wait) endpoint.Wait {
	over := wait.Over
	wait.Over = func(err error) bool {
		w.dialFailed(served, err)
		return over(err)
	}
	return wait
}
