package destination

import (
	"maps"
	"slices"

	"github.com/causeway-mesh/causeway/federation"
)

// Shift is where a move would send one port's calls.
type Shift struct {
	Port     federation.ServicePort
	From, To []federation.ClusterName
	// Unhealthy are those of To whose pods all fail the health check. FromFails says that routing knows one of From to fail.
	Unhealthy []federation.ClusterName
	FromFails bool
	// Loads are the parts of the destinations' capacities that would be in use.
	Loads map[federation.ClusterName]float64
}

// Assess judges the destinations of a shift.
func (e Evidence) Assess(kind federation.MoveKind, s Shift) Assessment {
	if kind == federation.MovePromotion { // a standby may rightly fail calls and checks until it is promoted
		e.byPort = map[federation.ServicePort][]finding{s.Port: slices.DeleteFunc(slices.Clone(e.byPort[s.Port]), func(f finding) bool {
			return f.origin != byLook || !slices.Contains(s.From, f.Cluster) && !slices.Contains(s.To, f.Cluster)
		})}
	}
	out := Assessment{Escape: s.FromFails || slices.ContainsFunc(s.From, func(from federation.ClusterName) bool {
		j := e.Judge(s.Port, from)
		return j.Live && j.State == federation.DestinationFailed
	})}
	for _, to := range s.To {
		j := e.Judge(s.Port, to, s.From...)
		if slices.Contains(s.Unhealthy, to) {
			f := federation.Finding{
				Service: s.Port, Cluster: to, Evidence: federation.EvidenceChecks, Check: federation.HealthCheckName, Failure: "all its pods fail the health check",
			}
			if _, state, cause := e.weigh(finding{Finding: f, origin: byRouting}, s.From); state == federation.DestinationFailed || j.State != federation.DestinationFailed {
				j = federation.Judgement{Service: s.Port, Cluster: to, State: state, Cause: cause, Evidence: f.Evidence}
			}
		}
		out.Destinations = append(out.Destinations, Destination{Judgement: j, Load: s.Loads[to], Blind: e.members[to].Blind()})
	}
	return out
}

// Failed lists, by port, the exporters at which a failover would fail.
func (e Evidence) Failed(exports map[federation.ServiceName][]federation.Export) []federation.Judgement {
	m := Move{Kind: federation.MoveFailover}
	for _, port := range slices.SortedFunc(maps.Keys(e.byPort), federation.ServicePort.Compare) {
		if !e.Disputed(port) {
			continue
		}
		s := Shift{Port: port}
		for i := range exports[port.Service] {
			s.To = append(s.To, exports[port.Service][i].Cluster)
		}
		m.Ports = append(m.Ports, e.Assess(m.Kind, s))
	}
	return Decide(m).Failed
}
