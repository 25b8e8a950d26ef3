package reconcile

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
	"github.com/causeway-mesh/causeway/federation/decide/routing"
	"github.com/causeway-mesh/causeway/federation/explain"
	"github.com/causeway-mesh/causeway/federation/explain/diagnosis"
)

// Status is the View as causewayctl shows it.
func (v *View) Status() explain.Status {
	s := explain.Status{
		Leading: v.Leading, Epoch: v.Epoch, Cluster: string(v.Self), NameConflict: v.NameConflict, Registration: v.Registration,
		Store: explain.Store{
			Connected: v.Store.Connected, Reason: v.Store.Reason, Message: v.Store.Message,
			Revision: v.Store.Revision, AgeMS: v.Store.Age.Milliseconds(), Warning: v.Store.Warning, Withheld: v.Store.WhyWithheld, Recover: v.Store.Recover,
		},
		Gossip:   explain.Gossip{Running: v.Gossip.Running, Reason: v.Gossip.Reason, Message: v.Gossip.Message, Alive: v.Gossip.Alive},
		Members:  []explain.Member{},
		Gateways: []explain.Gateway{},
		Services: explain.Services(v.Decisions, nil),
		Matrix:   v.matrix(), APIServerLost: v.APIServerLost, LeaseLost: v.LeaseLost, Removed: v.removedClusters(),
		IgnoredExports: v.allIgnored(), Authors: names(v.Authors), Disagreements: v.Disagreements, AuthorsWarning: v.authorsWarning(),
		Fences: v.Fencing().fenceStatus(), CallersUnknown: v.CallersUnknown,
	}
	v.AddAnswers(s.Services)
	s.ResidencyGaps = v.Diagnoser().ResidencyGaps(v.Diagnoser().CallGraph())
	for _, d := range v.Drains {
		if d.Holds {
			s.Drains = append(s.Drains, v.DrainProgress(d))
		}
	}
	for _, j := range v.FailedDestinations() {
		s.FailedDestinations = append(s.FailedDestinations, explain.DestinationOf(j))
	}
	s.Holds, s.Unheld, s.Drills = v.HoldStatus(), v.Unheld, v.RunningDrills()
	for _, m := range v.Members {
		s.Members = append(s.Members, member(m))
	}
	for _, g := range v.Gateways {
		if g.Connected || !g.Draining { // one that has drained and gone is not missing
			s.Gateways = append(s.Gateways, v.gateway(g))
		}
	}
	return s
}

// AddAnswers gives services what this cluster's callers have got from them, and why.
func (v *View) AddAnswers(services []explain.Service) {
	explain.AddAnswers(services, v.requests())
	for i := range services {
		s := &services[i]
		name, _ := federation.ParseServiceName(s.Service) // it was written from one
		port := federation.ServicePort{Service: name, Port: s.Port, Protocol: s.Protocol}
		s.Late, s.Burn = v.Diagnoser().late(port), v.Diagnoser().burn(name)
		if d, known := v.Diagnoser().Diagnosis(port); known {
			s.Diagnosis = &d
		} else if s.AccessDenied { // it is not imported, so the view has no decision for it
			var exporters []federation.ClusterName
			for j := range s.Candidates {
				exporters = append(exporters, federation.ClusterName(s.Candidates[j].Cluster))
			}
			s.Diagnosis = new(diagnosis.Render(diagnosis.NotImported(federation.ClusterName(s.From), name, exporters), diagnosis.Operator))
		}
		for _, c := range s.Candidates {
			if c.Degraded != nil {
				c.Degraded.AgeMS = failedAgo(v.Gateways, port, federation.ClusterName(c.Cluster), s.Diagnosis).Milliseconds()
			}
		}
	}
}

func member(m MemberView) explain.Member {
	out := explain.Member{
		Name: string(m.Name), Region: string(m.Region), Zone: string(m.Zone), Self: m.Self, Transit: m.Transit, Outdated: m.Outdated(),
		Verdict: string(m.Verdict.Kind), Reason: m.Verdict.Reason, Cause: m.Verdict.Cause, AgeMS: m.Verdict.Age.Milliseconds(),
		ProofMS: m.Verdict.ProofAge.Milliseconds(), RTTMS: explain.Millis(m.Verdict.RTT), JitterMS: explain.Millis(m.Verdict.Jitter), Loss: m.Verdict.Loss, Gateways: []string{},
	}
	for _, g := range m.Gateways {
		out.Gateways = append(out.Gateways, g.Address)
	}
	for _, via := range m.Via {
		out.Via = append(out.Via, string(via))
	}
	return out
}

func (v *View) matrix() []explain.Leg {
	out := []explain.Leg{}
	regions := map[federation.ClusterName]string{}
	for _, m := range v.Members {
		regions[m.Name] = string(m.Region)
	}
	for _, l := range v.Legs {
		state := table.PathUnknown
		switch {
		case l.Up:
			state = table.PathUp
		case l.Down:
			state = table.PathDown
		}
		out = append(out, explain.Leg{
			From: string(l.From), FromRegion: regions[l.From], To: string(l.To), ToRegion: regions[l.To], State: string(state),
			RTTMS: explain.Millis(l.RTT), JitterMS: explain.Millis(l.Jitter), Loss: l.Loss, AgeMS: (l.Age + v.LegsAge).Milliseconds(), Estimated: l.Estimated,
		})
	}
	return out
}

func (v *View) gateway(g GatewayView) explain.Gateway {
	out := explain.Gateway{
		Instance: g.Instance, Connected: g.Connected, Advertise: g.Advertise, Draining: g.Draining, Starting: g.Starting, Isolated: g.Isolated,
		TableEpoch: g.Applied.Epoch, Table: g.Applied.Sequence, Behind: g.Applied != v.Table,
	}
	for port, reason := range g.FailedPorts {
		if out.FailedPorts == nil {
			out.FailedPorts = map[string]string{}
		}
		out.FailedPorts[port.String()] = reason
	}
	out.Zone, out.Drained = string(g.Zone), g.Drained
	if g.Connected {
		out.SetCPU(g.CPU)
	}
	for cluster, reason := range g.TrustErrors {
		if out.Untrusted == nil {
			out.Untrusted = map[string]string{}
		}
		out.Untrusted[string(cluster)] = reason
	}
	for i := range g.Paths {
		if p := &g.Paths[i]; g.Connected && p.State == table.PathUp && !p.Degraded.IsZero() {
			out.DegradedPaths = append(out.DegradedPaths, explain.DegradedPath{Cluster: string(p.Cluster), Address: p.Address, Evidence: p.Degraded.Finding()})
		}
	}
	for _, cluster := range v.Absent(g) {
		out.NotReachedBy = append(out.NotReachedBy, string(cluster))
	}
	return out
}

// HoldStatus lists the holds, by service. It leaves out a cluster while that has no export, which it may never have again.
func (v *View) HoldStatus() (out []explain.Hold) {
	if len(v.Holds) == 0 {
		return nil
	}
	faults, policies := map[exporterOf]string{}, v.InForce()
	for port := range v.Decisions {
		for _, c := range v.Decisions[port].Candidates {
			if c.Held && c.Impaired() && !c.Rank().Works() {
				faults[exporterOf{port.Service, c.Cluster}] = cmp.Or(podFault(&c), "it cannot be reached")
			}
		}
	}
	for _, service := range slices.SortedFunc(maps.Keys(v.Holds), federation.ServiceName.Compare) {
		policy := cmp.Or(routing.Rule(policies, service, v.Exports[service]).ManualFailback(), &federation.Policy{}).ID
		for _, h := range v.Holds[service] {
			if exportedBy(v.Exports[service], h.Cluster) {
				out = append(out, explain.Hold{
					Service: service.String(), Cluster: string(h.Cluster), Since: h.Since, Cause: h.Cause, Release: h.Release,
					Policy: policy.String(), Fault: faults[exporterOf{service, h.Cluster}],
				})
			}
		}
	}
	return out
}

// HasManualFailback says whether a service has manual failback.
func (v *View) HasManualFailback(service federation.ServiceName) bool {
	return routing.Rule(v.InForce(), service, v.Exports[service]).ManualFailback() != nil
}

// Follows says whether a policy keeps a service near another.
func (v *View) Follows(service federation.ServiceName) bool {
	near := routing.Rule(v.InForce(), service, v.Exports[service]).Rules().Near
	return slices.ContainsFunc(near, func(s federation.ServiceName) bool { return s != service })
}

// authorsWarning says what the loss of a region would cost, if all registered authors are in it and
// other members are not. Otherwise it is empty.
func (v *View) authorsWarning() string {
	var authors []string
	var region federation.Region
	for _, m := range v.Members {
		if !slices.Contains(v.Authors, m.Name) {
			continue
		}
		if len(authors) > 0 && m.Region != region {
			return ""
		}
		authors, region = append(authors, string(m.Name)), m.Region
	}
	if len(authors) == 0 || !slices.ContainsFunc(v.Members, func(m MemberView) bool { return m.Region != region }) {
		return ""
	}
	return fmt.Sprintf("all authors (%s) are in region %s. Without it, traffic would still flow and fail over, but no policy, drain or active cluster could change, and no cluster could join or be removed",
		strings.Join(authors, ", "), region)
}

// Absent are the other members that have no connection to one of our gateways, although they or their
// gateways are not known to be down. It is nil for a gateway that does not tell, is gone or is going.
func (v *View) Absent(g GatewayView) []federation.ClusterName {
	if g.Callers == nil || !g.Connected || g.Draining {
		return nil
	}
	calls := func(g GatewayView, name federation.ClusterName) bool {
		_, found := slices.BinarySearch(g.Callers, name)
		return found && g.Connected
	}
	var out []federation.ClusterName
	for _, m := range v.Members {
		down := m.Verdict.Kind == federation.ClusterDown || m.Verdict.Kind == federation.GatewayDown
		if m.Self || calls(g, m.Name) {
			continue
		}
		if !down || slices.ContainsFunc(v.Gateways, func(other GatewayView) bool { return calls(other, m.Name) }) {
			out = append(out, m.Name)
		}
	}
	return out
}
