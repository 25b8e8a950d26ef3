package main

import (
	"fmt"
	"strings"

	"github.com/grafana/grafana-foundation-sdk/go/cog"
	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
)

func fleet() *builder {
	return board("fleet", "The health of all clusters, the services that need attention, and the control plane.",
		open("Now",
			unreachedPeers(4),
			panel{title: "Requests", about: "Requests of all clients, and connections on ports that do not speak HTTP.", unit: requestsPerSec}.
				stat(now(rate("", requests, observed), "requests"), base("text")),
			panel{title: "Failed requests", about: "The share with no answer, a 5xx status or a gRPC status that blames the server.", unit: ratio}.
				stat(now(failures("", observed), "failed"), base("green"), from(0.01, "orange"), from(0.05, "red")),
			panel{title: "Budgets burning", about: "Services whose error budget burns so fast that rollouts wait and drills are refused."}.
				stat(now(aggregate("sum", "", highest("service", "causeway_engine_budget_burning_state", observed)), "services"), base("green"), from(1, "red")),
			panel{title: "Highest drift", about: "The largest share of a service's requests that goes elsewhere than its route intends.", unit: ratio}.
				stat(now(highest("", "causeway_engine_traffic_drift_ratio", observed), "drift"), base("green"), from(0.25, "orange")),
			panel{title: "Clusters without a leader", about: "Their gateways keep forwarding by their last route table."}.
				stat(now("sum("+sum("observer", "causeway_engine_leading")+" < bool 1)", "clusters"), base("green"), from(1, "red")),
		),
		open("Services that need attention",
			panel{title: "Most failures", about: "The ten service ports with the highest share of failed requests.", unit: ratio}.
				list("topk(10, "+failures("service", observed)+")", "failed", "service"),
			panel{title: "Fastest budget burn", about: "Over 5 minutes, by the calling cluster. At 1 the objectives are just met."}.
				list("topk(10, "+highest("observer, service", "causeway_engine_budget_burn", observed+`, window="5m"`)+")", "burn", "service", "observer").Decimals(1),
			panel{title: "Most drift", about: "The share of requests that goes elsewhere than the route intends, by the calling cluster.", unit: ratio}.
				list("topk(10, "+highest("observer, service", "causeway_engine_traffic_drift_ratio", observed)+")", "drift", "service", "observer"),
			panel{title: "Degraded: evidence", about: "Clusters that answer but serve badly, with the share that has the symptom. Empty while there is none.", unit: ratio, width: 12}.
				list("topk(10, "+highest("observer, service, peer, symptom", degraded, observed)+")", "share", "service", "peer", "symptom", "observer"),
			panel{title: "Degraded: traffic kept", about: "The share of a service's calls that still goes to a degraded cluster.", unit: ratio, width: 12}.
				list("topk(10, "+highest("observer, service, peer", "causeway_engine_degraded_traffic_ratio", observed)+")", "share", "service", "peer", "observer"),
		),
		open("Verdicts", verdictPanels()...),
		open("Control plane",
			leaders(8), connectedGateways(8), routes(8),
			panel{title: "Policy store", about: "Whether each leading operator's watch of the policy store is up to date."}.
				timeline(series(ofLeader("causeway_policystore_connected_state"), "{{observer}}"), state{"Disconnected", "red"}, state{"Connected", "green"}),
			panel{title: "Revisions behind", about: "How far each cluster's copy of the policy store is behind the newest copy."}.
				lines(series("scalar(max(causeway_policystore_revision)) - "+ofLeader("causeway_policystore_revision"), "{{observer}}")),
			panel{title: "Gossip links up", about: "Outgoing gossip links of each cluster's operators."}.
				lines(series(sum("observer", "causeway_gossip_link_up_state"), "{{observer}}")),
			panel{title: "Routing round, p99", about: "The time to judge peers, compute routes and publish them.", unit: seconds, width: 12}.
				lines(series(quantile(0.99, "observer", "causeway_engine_round_seconds", observed), "{{observer}}")),
			panel{title: "Clock skew", about: "The largest difference between a cluster's clock and a peer's.", unit: seconds, width: 12}.
				lines(series(aggregate("max", "observer", "abs("+pick("causeway_gossip_clock_skew_seconds", observed)+")"), "{{observer}}")),
		),
	).Uid("causeway-fleet")
}

func leaders(width uint32) cog.Builder[dashboard.Panel] {
	return panel{id: 2, title: "Leading operators", about: "One in each cluster. At 0 its gateways keep their last route table.", width: width}.
		stat(now(sum("observer", "causeway_engine_leading"), "{{observer}}"), base("red"), from(1, "green"), from(2, "orange"))
}

// exceptSpokes leaves out the pairs of clusters that only dial out, while neither has failed.
func exceptSpokes(expr string) string {
	return "(" + expr + ")\nunless on (observer, peer) " + pick("causeway_engine_verdict_info", observed+`, cause="BothDialOut"`)
}

func unreachedPeers(width uint32) cog.Builder[dashboard.Panel] {
	dead := highest("observer, peer", "causeway_liveness_verdict", observed+`, verdict=~"LinkDown|GatewayDown|ClusterDown"`)
	return panel{id: 3, title: "Unreachable peers", about: "Pairs of observer and peer whose verdict is LinkDown, GatewayDown or ClusterDown.", width: width}.
		stat(now(aggregate("sum", "", exceptSpokes(dead)), "pairs"), base("green"), from(1, "red"))
}

func connectedGateways(width uint32) cog.Builder[dashboard.Panel] {
	return panel{id: 4, title: "Gateways connected", about: "Gateway replicas that are connected to their cluster's leading operator.", width: width}.
		stat(now(ofLeader("causeway_engine_gateways"), "{{observer}}"), base("red"), from(1, "orange"), from(2, "green"))
}

func routes(width uint32) cog.Builder[dashboard.Panel] {
	return panel{id: 5, title: "Routes", about: "Imported service ports with a route.", width: width}.
		stat(now(ofLeader("causeway_engine_routes"), "{{observer}}"), base("text"))
}

func verdictPanels() []cog.Builder[dashboard.Panel] {
	verdicts := []state{
		{"Reachable", "green"}, {"Draining", "blue"}, {"Unknown", "text"}, {"ControlPlaneDown", "yellow"},
		{"LinkDown", "orange"}, {"GatewayDown", "red"}, {"ClusterDown", "dark-red"},
	}
	var numbered []string
	for n, v := range verdicts {
		numbered = append(numbered, fmt.Sprintf("(%s == 1) * %d", pick("causeway_liveness_verdict", observed+`, verdict="`+v.name+`"`), n))
	}
	const info = "causeway_engine_verdict_info"
	return []cog.Builder[dashboard.Panel]{
		panel{id: 14, title: "Verdicts", about: "The worst verdict that any of the chosen observers has on each cluster.", width: 12}.
			timeline(series(aggregate("max", "peer", exceptSpokes(strings.Join(numbered, "\nor "))), "{{peer}}"), verdicts...),
		panel{id: 15, title: "Verdicts by cause, now", about: "Each verdict with its cause and its age. `causewayctl status` has the cause in full.", unit: seconds, width: 12}.
			list(highest("observer, peer, region, verdict, cause", info, observed)+"\n* on (observer, peer) group_left ()\n"+
				highest("observer, peer", "causeway_liveness_verdict_age_seconds", observed), "for", "observer", "peer", "region", "verdict", "cause"),
		panel{id: 16, title: "Verdicts by cause", about: "The number of pairs of observer and peer, by verdict and cause.", width: 12}.
			stacked(series(aggregate("count", "verdict, cause", highest("observer, peer, verdict, cause", info, observed)), "{{verdict}}: {{cause}}")),
		panel{id: 17, title: "Age of records and of the store", about: "The oldest health record of each peer, and the time since the policy store confirmed a copy.", unit: seconds, width: 12}.
			lines(series(highest("peer", "causeway_engine_record_age_seconds", observed), "records of {{peer}}"),
				series(ofLeader("causeway_policystore_age_seconds"), "store at {{observer}}")),
	}
}
