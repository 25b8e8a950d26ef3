package reconcile

import (
	"slices"
	"time"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// budgets track the error budgets of the services that have objectives. They are updated once in each
// table.UseWindow: with 10,000 services that is too much for each round.
type budgets struct {
	by      map[federation.ServiceName]*routing.Budget
	counted time.Duration // when the calls of the last table.UseWindow were taken
	// burns are as of then. The map is replaced, never written to.
	burns     map[federation.ServiceName]routing.Burn
	responses map[federation.ServicePort]Responses // likewise
	// burning are the services that burn too fast, by name.
	burning []federation.ServiceName
}

// update takes in what our gateways counted, and works out how fast each service burns its budget.
func (all *budgets) update(r *round, policies []*federation.Policy, router *routing.Router) {
	now := r.now
	if now-all.counted < table.UseWindow {
		return
	}
	objectives := importedObjectives(r, policies, router)
	calls := outcomes(r, objectives)
	next := budgets{make(map[federation.ServiceName]*routing.Budget, len(objectives)), now, make(map[federation.ServiceName]routing.Burn, len(objectives)),
		nextResponses(all.responses, r, objectives), nil}
	for svc, o := range objectives {
		b := all.by[svc]
		if b == nil {
			b = &routing.Budget{}
		}
		b.Add(calls[svc].all, calls[svc].failed, calls[svc].late, now)
		next.by[svc], next.burns[svc] = b, b.Burn(o, now)
		if next.burns[svc].Fast() {
			next.burning = append(next.burning, svc)
		}
	}
	slices.SortFunc(next.burning, federation.ServiceName.Compare)
	*all = next
}

// withBurning adds the burning services to the calls that a presence reports, as far as it has slots, so that each member can
// show the burn on the service's policy. They get no figures, which would rewrite the presence all the time.
func (all *budgets) withBurning(calls []federation.ServiceCalls) []federation.ServiceCalls {
	out := slices.Clip(calls)
	for _, svc := range all.burning {
		if len(out) >= federation.MaxPresenceCalls {
			break
		}
		if !slices.ContainsFunc(calls, func(c federation.ServiceCalls) bool { return c.Service == svc }) {
			out = append(out, federation.ServiceCalls{Service: svc, Burning: true})
		}
	}
	return out
}

// importedObjectives are those of the services that we import, where their policies promise any.
func importedObjectives(r *round, policies []*federation.Policy, router *routing.Router) map[federation.ServiceName]federation.Objectives {
	promised := false
	for _, p := range policies {
		promised = promised || p.Objectives != (federation.Objectives{})
	}
	out := map[federation.ServiceName]federation.Objectives{}
	if !promised {
		return out
	}
	for port := range r.Local.Egress {
		if o := router.Ruling(port.Service).Rules().Objectives; o != (federation.Objectives{}) {
			out[port.Service] = o
		}
	}
	return out
}

// outcome counts calls.
type outcome struct{ all, failed, late uint32 }

// outcomes count our clients' recent calls to the services that have objectives.
func outcomes(r *round, objectives map[federation.ServiceName]federation.Objectives) map[federation.ServiceName]outcome {
	out := map[federation.ServiceName]outcome{}
	if len(objectives) == 0 {
		return out
	}
	for g := range r.Gateways.reporting(r.now) {
		for port, c := range g.Report.Calls {
			o, promised := objectives[port.Service]
			if !promised {
				continue
			}
			if o.Responses {
				c.Outcomes, c.Late = max(c.Outcomes, c.Responses), max(c.Late, c.LateResponses)
			}
			sum := out[port.Service]
			sum.all, sum.failed, sum.late = sum.all+c.Outcomes, sum.failed+c.Failed, sum.late+c.Late
			out[port.Service] = sum
		}
		for _, t := range g.Report.Degraded {
			counted := objectives[t.Port.Service].Responses && g.Report.Calls[t.Port].Responses > 0
			if late := answeredLate(&g.Report, t, objectives[t.Port.Service].LatencyP99); late > 0 && !counted {
				sum := out[t.Port.Service]
				sum.late += late
				out[t.Port.Service] = sum
			}
		}
	}
	return out
}

// answeredLate counts the recent calls that a cluster answered later than promised, while another does better.
// Without that comparison a late answer may be the nature of the request.
func answeredLate(report *table.GatewayReport, t table.DegradedTarget, promised time.Duration) uint32 {
	if t.Symptom != federation.SymptomSlow || t.Other == "" || promised == 0 || t.Limit < promised {
		return 0
	}
	return uint32(uint64(report.Requests[t.Port][t.Cluster].Count) * uint64(t.Here) / 1000) //nolint:gosec // at most Count
}
