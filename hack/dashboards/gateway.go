package main

import (
	"github.com/grafana/grafana-foundation-sdk/go/cog"
	"github.com/grafana/grafana-foundation-sdk/go/dashboard"
)

func gateway() *builder {
	const replica, replicaName = "observer, pod", "{{observer}} {{pod}}"
	// The runtime's metrics have no prefix: one that every gateway has tells them from other programs'.
	ofGateways := func(expr string) query {
		return series(aggregate("max", replica, expr+" and on (observer, job, instance) causeway_gateway_self_suspect_state"), replicaName)
	}
	perSec := func(counter string) string { return "rate(" + pick(counter, observed) + "[$__rate_interval])" }
	return board("gateway", "What the gateways carry, how their attempts and tunnels fare, and what they use.",
		open("Traffic",
			panel{title: "Ended connections", about: "The egress takes local clients, and the ingress other clusters' streams.", unit: perSecond}.
				stacked(series(rate("side, outcome", "causeway_gateway_connections_total", observed), "{{side}}: {{outcome}}")),
			panel{title: "Bytes", about: "Counted when a connection ends. in is towards the client.", unit: bytesPerSec}.
				lines(series(rate("side, direction", "causeway_gateway_bytes_total", observed), "{{side}} {{direction}}")),
			panel{title: "Requests by replica", about: "How evenly local clients are spread over the gateways.", unit: requestsPerSec}.
				lines(series(rate(replica, requests, observed), replicaName)),
		),
		open("Connections and tunnels", connectionPanels()...),
		open("Protection",
			panel{title: "Retries", about: "Retries at a target that was already tried, by whether the retry budget allowed them.", unit: perSecond}.
				lines(series(rate("outcome", "causeway_gateway_retries_total", observed), "{{outcome}}")),
			panel{title: "Targets by outlier state", about: "Pairs of service port and cluster, summed over the gateways."}.
				stacked(series(sum("standing", "causeway_gateway_target_standing_state"), "{{standing}}")),
			panel{title: "Refused and shed", about: "What the ingress refused, and local clients that were reset for lack of memory, CPU or descriptors.", unit: perSecond}.
				lines(series(aggregate("sum", "observer, reason", perSec("causeway_ingress_refused_total"))+"\nor "+
					aggregate("sum", "observer, reason", perSec("causeway_egress_shed_total")), "{{observer}}: {{reason}}")),
			panel{title: "Waiting for CPU", about: "The share of the time in which a gateway had work that waited. It nears 100 % at the gateway's capacity.", unit: ratio, width: 12}.
				lines(ofGateways(perSec("causeway_gateway_cpu_wait_seconds_total"))),
			panel{title: "Shed for lack of CPU", about: "Refused calls by service, and whose gateways are short.", unit: perSecond, width: 12}.
				lines(series(`label_replace(label_replace(`+aggregate("sum", "observer, service, peer", perSec("causeway_gateway_cpu_shed_total"))+
					`, "service", "none", "service", ""), "peer", "own", "peer", "")`, "{{observer}}: {{service}} ({{peer}} gateways)")),
		),
		open("Resources",
			panel{title: "CPU", about: "In cores.", width: 6}.lines(ofGateways(perSec("process_cpu_seconds_total"))),
			panel{title: "Memory", about: "Resident.", unit: bytesIEC, width: 6}.lines(ofGateways(pick("process_resident_memory_bytes", observed))),
			panel{title: "File descriptors", about: "The share of the limit that is open.", unit: ratio, width: 6}.
				lines(ofGateways(pick("process_open_fds", observed)+" / process_max_fds")),
			panel{title: "Stream credit", about: "The share of the budget that streams hold. Near 75 %, bulk streams get no faster.", unit: ratio, width: 6}.
				lines(ofGateways(pick("causeway_tunnel_credit_used_bytes", observed)+" / causeway_tunnel_credit_budget_bytes")),
		),
	).Uid("causeway-gateway")
}

func connectionPanels() []cog.Builder[dashboard.Panel] {
	const attempts, path = "causeway_egress_attempts_total", "{{observer}} → {{peer}}"
	return []cog.Builder[dashboard.Panel]{
		panel{id: 24, title: "Attempts of gateways to connect", about: "By target cluster and outcome.", unit: perSecond}.
			lines(series(rate("observer, peer, outcome", attempts, observed), path+": {{outcome}}")),
		panel{id: 25, title: "Time to connect, 99th percentile", about: "From accepting a client to an endpoint's acceptance, by target cluster.", unit: seconds}.
			lines(series(quantile(0.99, "observer, peer", "causeway_egress_connect_seconds", observed), path)),
		panel{id: 26, title: "Connections carried", about: "Connections that are open now, by side."}.
			lines(series(sum("observer, side", "causeway_gateway_active_connections"), "{{observer}}: {{side}}")),
		panel{id: 21, title: "Failed attempts of gateways to connect", about: "Most clients do not notice, because the next target is tried.", unit: perSecond}.
			lines(series(rate("observer, peer, outcome", attempts, observed+`, outcome!="accepted"`), path+": {{outcome}}")),
		panel{id: 22, title: "Failed dials of tunnels", about: "Tunnels to peer gateways that could not be dialled, by purpose.", unit: perSecond}.
			lines(series(rate("observer, peer, purpose", "causeway_tunnel_dials_total", observed+`, outcome="failed"`), path+": {{purpose}}")),
		panel{id: 23, title: "Changes of paths", about: "Changes of the state of paths to peer gateways, by new state.", unit: perSecond}.
			lines(series(rate("observer, peer, state", "causeway_tunnel_path_changes_total", observed), path+": {{state}}")),
	}
}
