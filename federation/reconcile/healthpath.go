package reconcile

import (
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
)

// healthPathLabel is LabelHealthPath of the API, which this package may not import.
const healthPathLabel = "federation.causeway.dev/health-path"

func hasHealthPath(x *federation.Export) bool { return x.Labels[healthPathLabel] == "true" }

var (
	serving          = table.ServiceHealth{Healthy: true, Reason: "Serving"}
	degradedServing  = table.ServiceHealth{Healthy: true, Reason: string(routing.ReasonDegraded)}
	degradedLeft     = table.ServiceHealth{Reason: string(routing.ReasonDegraded)}
	noReadyEndpoints = table.ServiceHealth{Reason: "NoReadyEndpoints"}
	drained          = table.ServiceHealth{Reason: "Drained"}
	lastResort       = table.ServiceHealth{Healthy: true, Reason: "LastResort"}
)

// serviceHealth decides what the health paths of our services answer. A cluster that can serve yields only to one
// that stands better, so the best one always says 200.
func serviceHealth(services []federation.ServiceName, in *routing.Inputs, struck []federation.DrillTarget, rule func(federation.ServiceName) routing.Ruling) map[federation.ServiceName]table.ServiceHealth {
	if len(services) == 0 {
		return nil
	}
	out := make(map[federation.ServiceName]table.ServiceHealth, len(services))
	for _, service := range services {
		own, others, moves := pathStanding{rank: routing.RankOut}, []pathStanding(nil), rule(service).MovesDegraded()
		for i := range in.Exports[service] {
			switch x := &in.Exports[service][i]; {
			case x.Cluster == in.Self:
				own = standingOf(x, in, struck, moves)
			case hasHealthPath(x) && in.Verdicts[x.Cluster].Kind == federation.Reachable: // without an operator its answer may be stale
				others = append(others, standingOf(x, in, struck, moves))
			}
		}
		out[service] = own.answer(slices.ContainsFunc(others, own.yieldsTo))
	}
	return out
}

// pathStanding is how one cluster stands for a load balancer.
type pathStanding struct {
	rank    routing.Rank
	failing federation.Measure
	struck  bool
	// ill says that most of its pods fail, and that the policy lets traffic move.
	ill bool
	// stale says that the result of its check is old. Two clusters that do not hear each other must not each yield to the other.
	stale bool
}

func standingOf(x *federation.Export, in *routing.Inputs, struck []federation.DrillTarget, moves bool) pathStanding {
	s := pathStanding{rank: routing.RankOut}
	member, known := in.Members[x.Cluster]
	if !known || x.IsStandby() && !x.Fence.IsSet() {
		return s
	}
	for p := range x.CarriedPorts() {
		record := in.Health[x.Cluster][p.Of(x.Service)]
		s.rank, s.failing = min(s.rank, routing.RankPods(x.Cluster, record.HealthRecord, in.Drains)), s.failing.Worse(record.Failing)
		s.stale = s.stale || moves && record.Failing.Known && in.Read[x.Cluster].Age(record) > freshRecord
	}
	if s.ill = moves && routing.FailsCheck(s.failing); !moves {
		s.rank &^= routing.RankFailing
	}
	if in.Holds.Has(x.Service, x.Cluster) || slices.ContainsFunc(in.Drains, func(d federation.Drain) bool { return d.Covers(member, x.Service) }) {
		s.rank |= routing.RankDrained
	}
	s.struck = slices.ContainsFunc(struck, func(t federation.DrillTarget) bool {
		return t.Hits(member) && t.Zone == "" && t.Covers(x.Service)
	})
	return s
}

func (s pathStanding) yieldsTo(o pathStanding) bool {
	better := routing.ChecksBetter(o.failing, s.failing)
	return !o.struck && !o.stale && (o.rank < s.rank && (better || s.rank&routing.RankDrained != 0) || o.rank == s.rank && better && s.ill && !o.ill)
}

func (s pathStanding) answer(yields bool) table.ServiceHealth {
	switch isDrained := s.rank&routing.RankDrained != 0; {
	case s.rank >= routing.RankOut:
		return noReadyEndpoints
	case s.struck:
		return table.ServiceHealth{Reason: "Drill"}
	case isDrained && yields:
		return drained
	case isDrained:
		return lastResort
	case yields:
		return degradedLeft
	case routing.FailsCheck(s.failing):
		return degradedServing
	}
	return serving
}

// mark says Degraded for the services that this cluster's own callers find degraded here. The status stays 200:
// other clusters do not know this evidence, so two of them could otherwise each yield to the other.
func (e *gatewayEvidence) mark(health map[federation.ServiceName]table.ServiceHealth) {
	for t := range e.degraded {
		if t.cluster == e.self && health[t.port.Service] == serving {
			health[t.port.Service] = degradedServing
		}
	}
}
