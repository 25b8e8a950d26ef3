package reconcile

import "github.com/causeway-mesh/causeway/federation"

// Responses counts a port's recent HTTP requests, and those whose response began after the policy's latencyP99.
type Responses struct{ All, Late float64 }

// LateShare is from 0 to 1.
func (r Responses) LateShare() float64 { return r.Late / max(r.All, forgottenResponses) }

// Missed says that more are late than a p99 allows.
func (r Responses) Missed() bool { return r.LateShare() > 0.01 }

// A count weighs responseDecay times as much after each routing.UseWindow, so it halves in about half a minute. Below forgottenResponses it is dropped.
const responseDecay, forgottenResponses = 0.8, 0.001

// nextResponses adds the gateways' counts of the last routing.UseWindow, for the services that still have the objective.
func nextResponses(last map[federation.ServicePort]Responses, r *round, objectives map[federation.ServiceName]federation.Objectives) map[federation.ServicePort]Responses {
	next := make(map[federation.ServicePort]Responses, len(last))
	for port, was := range last {
		if was.All > forgottenResponses/responseDecay && objectives[port.Service].LatencyP99 > 0 {
			next[port] = Responses{was.All * responseDecay, was.Late * responseDecay}
		}
	}
	for g := range r.Gateways.reporting(r.now) {
		for port, c := range g.Report.Calls {
			if c.Responses > 0 && objectives[port.Service].LatencyP99 > 0 {
				next[port] = Responses{next[port].All + float64(c.Responses), next[port].Late + float64(c.LateResponses)}
			}
		}
	}
	return next
}
