package routing

import (
	"slices"

	"github.com/causeway-mesh/causeway/federation"
	"github.com/causeway-mesh/causeway/federation/dataplane/table"
)

// podRoutes are the routes to the pods that their clusters list and that have an egress port.
// Health, drains and verdicts do not count: there is no other target to prefer.
func podRoutes(in *Inputs, book *rulebook) map[table.PodPort]table.Route {
	if len(in.PodEgress) == 0 {
		return nil
	}
	services := map[federation.ServiceName]bool{}
	for key := range in.PodEgress {
		services[key.Port.Service] = true
	}
	out := make(map[table.PodPort]table.Route, len(in.PodEgress))
	for service := range services {
		exports := in.Exports[service]
		ruling := book.rule(service, exports)
		for i := range exports {
			addPodRoutes(out, in, &exports[i], ruling)
		}
	}
	return out
}

func addPodRoutes(routes map[table.PodPort]table.Route, in *Inputs, export *federation.Export, ruling Ruling) {
	residencies := ruling.Residencies
	member, isMember := in.Members[export.Cluster]
	if !isMember || !export.Audience.Admits(in.Self) {
		return
	}
	route := table.Route{Rule: RulePod, Fence: ruling.fence(in.Members), Residencies: residencies, NeedsCallers: needsCallers(in.Self, *export)}
	rules := ruling.Rules()
	route.SilenceTimeout, route.ConnectionDrain = rules.SilenceTimeout, rules.ConnectionDrain
	if !permitted(in, residencies, export.Cluster) {
		route.Forbidden = []federation.ClusterName{export.Cluster}
	} else if !route.Fence.On || route.Fence.Active == export.Cluster {
		route.Tiers = []table.Tier{{Region: member.Region, Targets: []table.Target{{Cluster: export.Cluster, Weight: 1, Share: whole}}}}
	}
	for _, set := range export.Pods {
		for _, number := range set.CarriedPorts(export) {
			route.Port = federation.ServicePort{Service: export.Service, Port: number}
			for _, pod := range set.Pods {
				key := table.PodPort{Port: route.Port, Pod: federation.PodID{Cluster: export.Cluster, Name: pod.Name()}}
				if egress, allotted := in.PodEgress[key]; allotted {
					route.Pod, route.EgressPort = key.Pod.Name, egress
					routes[key] = route
				}
			}
		}
	}
}

// Undrainable names the headless services that have pods in a drain's place, and the remedy; "" is none.
func Undrainable(d federation.Drain, members map[federation.ClusterName]federation.Member, exports map[federation.ServiceName][]federation.Export) string {
	var names []string
	for service := range exports {
		if slices.ContainsFunc(exports[service], func(e federation.Export) bool {
			return e.Headless && len(e.Pods) > 0 && d.Covers(members[e.Cluster], service)
		}) {
			names = append(names, service.String())
		}
	}
	if len(names) == 0 {
		return ""
	}
	text := "no drain moves the headless " + firstNames(names) + ", whose clients choose the pod: stop the pods there"
	if d.Service == (federation.ServiceName{}) {
		text += ", or drain with --except (spec.except) to leave them"
	}
	return text
}

// RulePod is the Rule of a route to one pod.
const RulePod = "the pod that the client named"

// permitted says whether residencies let our cluster call a cluster.
func permitted(in *Inputs, residencies []table.BoundResidency, cluster federation.ClusterName) bool {
	var (
		g ground
		x exporter
	)
	g.caller, g.attested = in.Locations[in.Self]
	x.site.location, x.site.attested = in.Locations[cluster]
	w := weighing{in: in, ground: &g, residencies: residencies}
	return w.residency(&Candidate{}, &x).Outcome == Passed && w.callerResidency(&Candidate{}).Outcome == Passed
}
