package diagnosis

import (
	"fmt"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/table"
)

func mergePools(gateways []*table.GatewayReport) map[federation.ServicePort]table.Pool {
	all := map[federation.ServicePort]table.Pool{}
	for _, g := range gateways {
		for port, p := range g.Pools {
			all[port] = all[port].Plus(p)
		}
	}
	return all
}

// withPool adds what is known of the open connections to a diagnosis without a cause. Busy connections are none: a pool is meant to be busy.
// They come first where no call has ended, because they are then all that there is to tell.
func (e *examination) withPool(d explain.Diagnosis) explain.Diagnosis {
	p, http := e.pools[e.decision.Port], federation.IsHTTP(e.decision.AppProtocol)
	if p.Open == 0 || d.Cause != explain.CauseNone || http && e.all.Count > 0 {
		return d
	}
	text := fmt.Sprintf("%d of %d open connections from %s have been busy in the last 10 s", p.Busy, p.Open, e.in.Self)
	if p.Waiting > 0 {
		text += fmt.Sprintf(", and on %d the client has sent last and got nothing back for up to %s", p.Waiting, duration(p.LongestWait))
	}
	if p.Busy+p.Waiting == 0 {
		d.Finding += " " + text + "."
		return d
	}
	where := "On a plain TCP port"
	if http {
		where = "On these"
	}
	if text += fmt.Sprintf(". %s gateways see only bytes: not the requests, how long each takes, or which fail.", where); e.all.Count > 0 {
		text = d.Finding + " " + text
	} else if e.short != nil {
		text += " " + e.shortText()
	}
	d.Detail, d.Finding = explain.DetailConnectionsBusy, text
	d.Next = fmt.Sprintf("If its clients get errors or find it slow, ask %s itself, such as for its slow queries and locks.", e.decision.Port.Service)
	return d
}
