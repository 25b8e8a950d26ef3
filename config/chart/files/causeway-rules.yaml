# What somebody should look at, and what to do then. Only the leading operator of a cluster
# speaks of peers, so a non-leader neither fires nor quiets anything. `observer` is the cluster
# that looks, as the scrape configuration names it; without that label everything works for
# the one cluster that a Prometheus serves. Each metric is explained in docs/reference/metrics.md.
#
#   promtool check rules causeway-rules.yaml
#   promtool test rules causeway-rules-test.yaml
groups:
  - name: causeway-recorded
    rules:
      - record: causeway:region_rtt_seconds
        expr: max by (from, to) (causeway_engine_region_rtt_seconds)
      - record: causeway:region_rtt_seconds:median1h
        expr: quantile_over_time(0.5, causeway:region_rtt_seconds[1h])
      - record: causeway:egress_failures:ratio1m
        expr: |
          (sum by (observer, cluster, peer) (rate(causeway_egress_attempts_total{outcome!="accepted"}[1m]))
            or 0 * sum by (observer, cluster, peer) (rate(causeway_egress_attempts_total[1m])))
          / (sum by (observer, cluster, peer) (rate(causeway_egress_attempts_total[1m])) > 0)
      - record: causeway:region_request_duration_seconds:p99_5m
        expr: |
          histogram_quantile(0.99,
            sum by (source_region, target_region, protocol, le) (rate(causeway_gateway_request_duration_seconds_bucket[5m]))) >= 0
      - record: causeway:request_failures:ratio5m
        expr: |
          (sum by (observer, service) (rate(causeway_gateway_requests_total{result="failure"}[5m]))
            or 0 * sum by (observer, service) (rate(causeway_gateway_requests_total[5m])))
          / (sum by (observer, service) (rate(causeway_gateway_requests_total[5m])) > 0)
      - record: causeway:request_failures:ratio1h
        expr: |
          (sum by (observer, service) (rate(causeway_gateway_requests_total{result="failure"}[1h]))
            or 0 * sum by (observer, service) (rate(causeway_gateway_requests_total[1h])))
          / (sum by (observer, service) (rate(causeway_gateway_requests_total[1h])) > 0)
      - record: causeway:request_budget_burn:rate5m
        expr: causeway:request_failures:ratio5m / (1 - max by (observer, service) (causeway_engine_objective_availability_ratio))
      - record: causeway:request_budget_burn:rate1h
        expr: causeway:request_failures:ratio1h / (1 - max by (observer, service) (causeway_engine_objective_availability_ratio))

  - name: causeway-peers
    rules:
      - alert: CausewayPeerDead
        expr: |
          max by (observer, peer, region, verdict, cause) (causeway_engine_verdict_info{verdict=~"LinkDown|GatewayDown|ClusterDown", cause!="BothDialOut"}) == 1
          or
          max by (observer, peer, region, verdict, cause) (causeway_engine_verdict_info{cause="BothDialOut"}) == 1
          and on (observer, peer) max by (observer, peer) (causeway_engine_relays) == 0
          and on (observer, peer) max_over_time(causeway_engine_relays[1h]) > 0
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.peer }} in {{ $labels.region }} is unreachable: {{ $labels.verdict }}, {{ $labels.cause }}"
          description: >-
            Traffic has moved to the next region of each RoutingPolicy, except where {{ $labels.peer }} is a service's active cluster: those
            calls fail until it is back, or you run `causewayctl promote`. For LinkDown, check the network between the two clusters; for
            GatewayDown, the gateway pods of {{ $labels.peer }}; for ClusterDown, the whole cluster. `causewayctl status` shows the full
            cause. If that begins with "reached via", a relay carries the calls that it may, and they need no promotion.
            BothDialOut means that the two clusters have lost their last relay.
      - alert: CausewayPeerUnproved
        expr: max by (observer, peer, region, cause) (causeway_engine_verdict_info{verdict="Unknown", cause!="SelfSuspected"}) == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "It is unknown whether {{ $labels.peer }} in {{ $labels.region }} is reachable: {{ $labels.cause }}"
          description: >-
            The cluster is registered, but no gateway here has a path to it. Check that this cluster's gateways are connected and can
            dial the advertised addresses of {{ $labels.peer }}; `causewayctl status` lists both.
      - alert: CausewayPeerControlPlaneDown
        expr: max by (observer, peer, region, cause) (causeway_engine_verdict_info{verdict="ControlPlaneDown"}) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The control plane of {{ $labels.peer }} is down: {{ $labels.cause }}"
          description: >-
            Routes to the cluster stay as they are, but changes in it are not seen. Without its operators, a service whose active cluster
            it is stops when the lease ends. Check its API server
            (APIServerLost) or its operators (OwnerSilent, LeftGossip).
      - alert: CausewayGossipCut
        expr: max by (observer, peer, region) (causeway_engine_verdict_info{cause="GossipCut"}) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.peer }} in {{ $labels.region }} is reachable, but no gossip arrives from it."
          description: >-
            The cluster still holds its lease in the policy store, so it is alive. Routes to it stay as they are, but changes of its
            endpoints are not seen. Tunnels and gossip use the same port: check for a proxy that filters by ALPN, and the network from
            its gateways to its operators.
      - alert: CausewayClockSkew
        expr: max by (observer, cluster, peer) (abs(causeway_gossip_clock_skew_seconds)) > 10
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The clock of {{ or $labels.peer $labels.cluster }} and ours are {{ $value | humanizeDuration }} apart."
          description: >-
            Routing does not compare clocks, but certificates and the order of conflicting exports depend on them. Repair the time
            service of the cluster that several others report.
      - alert: CausewaySelfSuspected
        expr: max by (observer) (causeway_engine_verdict_info{cause="SelfSuspected"}) == 1 or max by (observer) (causeway_gateway_self_suspect_state) == 1
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: Every peer fell silent at once, so this cluster suspects its own network.
          description: >-
            No peer is declared dead, and routes stay as they are. Check the nodes of this cluster's gateways and their outbound network
            first: firewall, NAT and the region's links.
      - alert: CausewayPeerFlapping
        expr: max by (observer, peer, region) (causeway_engine_verdict_info{cause="Flapping"}) == 1
        for: 5s
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.peer }} is flapping, so traffic does not return to it yet."
          description: >-
            Traffic returns once the cluster has answered steadily. If the flapping continues, run `causewayctl drain cluster
            {{ $labels.peer }}` until its gateways or its link are repaired.
      - alert: CausewayPathFlapping
        expr: sum by (observer, cluster, peer) (increase(causeway_tunnel_path_changes_total[5m])) > 20
        labels: {severity: warning}
        annotations:
          summary: "Paths to the gateways of {{ or $labels.peer $labels.cluster }} have changed their state {{ $value | humanize }} times in five minutes."
          description: >-
            Single paths are failing and recovering, even if the verdict does not change. Check for loss and jitter on the link to
            {{ or $labels.peer $labels.cluster }}, and for gateways there that restart or lack CPU.

  # Every cluster knows the whole matrix, so a pair is told once and not by each observer.
  - name: causeway-links
    rules:
      - alert: CausewayRegionRTTJump
        expr: causeway:region_rtt_seconds > 1.5 * causeway:region_rtt_seconds:median1h + 0.01
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "From {{ $labels.from }} to {{ $labels.to }} and back takes {{ $value | humanizeDuration }}, far above the last hour's median."
          description: >-
            The link has probably been rerouted or is congested. Compare the opposite direction and the other pairs in the dashboard.
            Services without a region order go to the nearest region, so traffic may move.
      - alert: CausewayRegionLoss
        expr: max by (from, to) (causeway_engine_region_loss_ratio) > 0.03
        for: 5m # a short outage stays in the average of 100 s for a while
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of TCP segments from {{ $labels.from }} to {{ $labels.to }} are retransmitted."
          description: >-
            Requests still succeed, but more slowly. Loss in both directions suggests a full or broken link; loss in one direction an
            asymmetric route or a policer.

  - name: causeway-knowledge
    rules:
      - alert: CausewayRecordsOld
        expr: max by (observer, peer, region) (causeway_engine_record_age_seconds) > 30
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "The health records of {{ $labels.peer }} are {{ $value | humanizeDuration }} old."
          description: >-
            Clusters renew their health records every second or two, so its operator is down or gossip does not get through. Check the
            operators at both ends and causeway_gossip_link_up_state. Where a RoutingPolicy sets maxRecordAge, {{ $labels.peer }} leaves
            the routes at that age.
      - alert: CausewayStoreOld
        expr: max by (observer) (causeway_policystore_age_seconds and on (observer, job, instance) causeway_engine_leading == 1) > 60
        for: 30s
        labels: {severity: warning}
        annotations:
          summary: "The policy store has not answered for {{ $value | humanizeDuration }}."
          description: >-
            Routing continues with the last policies, but changes are not seen, and a service whose active cluster is without the store
            stops when its lease ends. Check etcd, its certificates and the network to it. The
            condition PolicyStoreReady in `kubectl get meshfederation -o yaml` has the reason.
      - alert: CausewayCertificateExpiring
        expr: max by (observer, role, name) (causeway_engine_certificate_lifetime_used_ratio{role!="leaf"}) >= 0.8
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The {{ $labels.role }} certificate {{ $labels.name }} has used {{ $value | humanizePercentage }} of its life."
          description: >-
            Connections that depend on it fail when it expires. `causewayctl trust status` says when that is, and how to replace it.
      - alert: CausewayCertManagerDown
        expr: max by (observer) (causeway_identity_cert_manager_down_state) == 1
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "cert-manager has stopped, so no certificate of this cluster is renewed."
          description: >-
            When they expire, other clusters refuse this one. `causewayctl check` says what has stopped, and how much time is left.
      - alert: CausewayCertificateNotRenewed
        # A quarter of renewBefore is overdue. The share of its life spares a certificate that is shorter than was asked for.
        expr: |
          min by (observer, process) (
            label_replace(causeway_engine_certificate_expiry_timestamp_seconds{role="leaf"} - time()
              and causeway_engine_certificate_lifetime_used_ratio{role="leaf"} > 0.75, "process", "operator", "", "")
            or label_replace(causeway_gateway_certificate_expiry_timestamp_seconds - time()
              and causeway_gateway_certificate_lifetime_used_ratio > 0.75, "process", "gateway", "", "")
          ) < on (observer) group_left () 0.75 * max by (observer) (causeway_identity_renew_before_seconds)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "The {{ $labels.process }}'s certificate is not being renewed, and expires in {{ $value | humanizeDuration }}."
          description: >-
            When it expires, other clusters refuse this one. Check that cert-manager runs, and run `kubectl -n causeway-system describe
            certificate causeway-{{ $labels.process }}`. If that is up to date, the pods have not loaded the new Secret: read their logs.
      - alert: CausewayDNSFailing
        expr: max by (observer) (causeway_dns_failing_state and on (observer, job, instance) causeway_engine_leading == 1) == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Names in clusterset.local do not resolve in {{ $labels.observer }}."
          description: >-
            Pods there cannot call imports by these names. The MeshFederation's condition DNSReady and `causewayctl check` name the
            cause. If an add-on has restored the Corefile, run `causewayctl dns install`. See docs/reference/dns.md#monitoring.
      - alert: CausewayStoreVoterDown
        expr: max by (observer) (causeway_policystore_voter_down_state) == 1
        for: 3m # longer than a restart of its pod
        labels: {severity: warning}
        annotations:
          summary: "A voting member of the policy store does not answer {{ $labels.observer }}."
          description: >-
            Without a majority of its voters the store takes no changes, and services with an active cluster stop when their lease
            ends. Other traffic is not affected. `causewayctl store status` names
            the member: check the pod causeway-store-0 and the gateways in its cluster. If that is lost for good, see docs/guide/production.md.
      - alert: CausewayStoreFilling
        expr: |
          max by (observer) (causeway_policystore_database_bytes / (causeway_policystore_quota_bytes > 0)
            and on (observer, job, instance) causeway_engine_leading == 1) > 0.8
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The policy store has used {{ $value | humanizePercentage }} of its quota."
          description: >-
            A full store takes no writes. Run `causewayctl store reclaim`: it frees space, or says what fills the store.
      - alert: CausewayStoreRewound
        expr: max by (observer) (causeway_policystore_rewound_state) == 1
        for: 10s
        labels: {severity: critical}
        annotations:
          summary: The policy store was restored from a backup or replaced, and operators refuse it.
          description: >-
            Services with an active cluster stop when their lease ends. For others, routing continues with the last policies. No cluster
            reads or writes a change until you decide. If you restored a backup
            on purpose, run `causewayctl store accept`. Otherwise check which etcd answers at spec.policyStore.endpoints. See
            docs/reference/policy-store.md.
      - alert: CausewayStoreFull
        expr: max by (observer) (causeway_policystore_no_space_state) == 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: The policy store is full and takes no writes.
          description: >-
            Routing continues with the last policies, but no policy, drain, export or new member can be written. Run `causewayctl
            store reclaim`: it frees space and disarms the alarm NOSPACE, or says what fills the store.
      - alert: CausewayNoLeader
        expr: sum by (observer) (causeway_engine_leading) < 1
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: No operator of this cluster leads.
          description: >-
            Gateways keep their last table, and peers do not see changes in this cluster. A service whose active cluster this is stops
            when its lease ends. Check the operators' logs and the Lease
            causeway-operator in causeway-system.
      - alert: CausewayOperatorsGone
        # Who has told something within six hours and tells nothing now; without any memory, whoever it is.
        expr: |
          (count by (observer) (last_over_time(causeway_engine_leading[6h])) unless count by (observer) (causeway_engine_leading))
            or absent(last_over_time(causeway_engine_leading[6h]))
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "No operator of {{ or $labels.observer `any cluster` }} is scraped."
          description: >-
            Either no operator is running, or Prometheus does not find them, so the other alerts cannot fire for that cluster. Check the
            pods of causeway-operator, then the targets page of Prometheus. For a cluster that was removed, this alert ends after six
            hours.

  - name: causeway-traffic
    rules:
      # A counter of moves begins at 1: the first one is seen against nothing before it. When
      # Prometheus itself begins, moves of long ago are told once.
      - alert: CausewayFailover
        expr: |
          sum by (observer, service, from, to, cause)
            (causeway_engine_failovers_total - (causeway_engine_failovers_total offset 5m or causeway_engine_failovers_total * 0)) > 0
        labels: {severity: info}
        annotations:
          summary: "{{ $labels.service }} has moved from {{ $labels.from }} to {{ $labels.to }}: {{ $labels.cause }}"
          description: >-
            The calling cluster has moved the traffic; the cause Preferred means a failback. No action is needed beyond
            checking the cause. `causewayctl explain` shows the current order of clusters.
      - alert: CausewayFailoversOften
        expr: sum by (observer, service) (increase(causeway_engine_failovers_total[10m])) > 5
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.service }} has moved {{ $value | humanize }} times in ten minutes."
          description: >-
            A region is flapping. Find it in the failover timeline, and run `causewayctl drain region NAME` until it is repaired. Leaving
            it out of a RoutingPolicy is not enough: such regions are still tried last.
      # The symptom may change during one incident, so it is no label of the alerts.
      - alert: CausewayDegraded
        expr: max by (observer, service, peer) (causeway_engine_degraded_moved_ratio)
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.service }} is degraded in {{ $labels.peer }}; {{ $value | humanizePercentage }} of its traffic has moved."
          description: &evidence >-
            {{ $of := printf "{observer=%q, service=%q, peer=%q}" $labels.observer $labels.service $labels.peer -}}
            {{ with query (print "causeway_engine_degraded_ratio" $of) -}}
            {{ . | first | label "symptom" }}: {{ . | first | value | humanizePercentage }} in {{ $labels.peer }},
            {{ with query (print "causeway_engine_degraded_alternative_ratio" $of) -}}
            {{ . | first | value | humanizePercentage }} in {{ . | first | label "alternative" }}.
            {{- else }}and no other cluster is known to do better.{{ end }} {{ end -}}
            For Loss and Queueing, check the link; otherwise the pods there, and what they depend on. `causewayctl explain` says
            where the traffic goes, and whether the policy keeps it from moving.
      - alert: CausewayDegradedNotLeft
        expr: |
          max by (observer, service, peer) (
            causeway_engine_degraded_traffic_ratio > 0 and causeway_engine_degraded_moved_ratio == 0
              unless on (observer, service, peer) causeway_engine_degraded_ratio{symptom=~"Loss|Queueing"}
              unless on (observer, service, peer) causeway_engine_degraded_advisory)
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.service }} is degraded in {{ $labels.peer }}, which still gets {{ $value | humanizePercentage }} of the calls."
          description: *evidence
      - alert: CausewayConnectsFail
        expr: causeway:egress_failures:ratio1m > 0.05
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of attempts to reach {{ or $labels.peer $labels.cluster }} fail."
          description: >-
            Most clients do not notice, because the next target is tried. See in the dashboard which outcome grows: silent and path_down
            point to the network, named refusals to the gateways or endpoints of {{ or $labels.peer $labels.cluster }}.
      - alert: CausewayNoGateway
        expr: max by (observer) (causeway_engine_gateways and on (observer, job, instance) causeway_engine_leading == 1) < 1
        for: 15s
        labels: {severity: critical}
        annotations:
          summary: No gateway of this cluster is connected to its operator.
          description: >-
            If no gateway is running, imported services cannot be reached from this cluster. Check the pods of causeway-gateway and the
            condition GatewaysReady of the MeshFederation.
      - alert: CausewayLeaseLapsed
        expr: max by (observer, service) (causeway_gateway_lease_lapsed_state) == 1
        for: 15s # a gateway that starts waits for its first confirmation
        labels: {severity: critical}
        annotations:
          summary: "Calls to {{ $labels.service }} fail: a gateway of its active cluster has no lease."
          description: >-
            No other cluster takes over by itself. The lease needs the policy store and a leading operator in this cluster, and
            `causewayctl status` there says which is missing. Calls resume when both are back. If the store works for the other
            clusters, you can run `causewayctl promote`. See docs/reference/active.md#the-lease.
      - alert: CausewayPanicContained
        expr: |
          sum by (observer, instance) (increase(causeway_gateway_panics_total[15m])) > 0
            or sum by (observer, instance) (increase(causeway_engine_panics_total[15m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has hit a bug in Causeway, and goes on."
          description: >-
            A gateway has ended single calls, or an operator has stopped updating one service or route. Search the pod's log for
            "contained a panic", undo the last change to what it names, and report the stack. See docs/reference/resilience.md#panics.
      - alert: CausewayServiceOverShare
        expr: sum by (observer, service) (rate(causeway_gateway_over_share_total[1m])) > 0
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "New calls to {{ $labels.service }} are refused: it holds its whole share of a gateway."
          description: >-
            Look for a client that leaks connections or streams. If the load is real, add gateways, or raise their memory limit
            or --max-peer-streams. See docs/reference/resilience.md#shared-limits.
      - alert: CausewayGatewayShortOfCPU
        expr: sum by (observer, instance, pod, service) (rate(causeway_gateway_cpu_shed_total{peer=""}[1m])) > 0
        for: 90s
        labels: {severity: critical}
        annotations:
          summary: "The gateway {{ or $labels.pod $labels.instance }} is short of CPU, and refuses calls to {{ $labels.service }}."
          description: >-
            Add gateways, or raise their CPU request and any limit. The autoscaler adds none while they get less CPU than its target:
            causewayctl check says whether that is so. See docs/reference/gateway.md#overload.
      - alert: CausewayPeerShortOfCPU
        expr: sum by (observer, peer, service) (rate(causeway_gateway_cpu_shed_total{peer!=""}[1m])) > 0
        for: 90s
        labels: {severity: critical}
        annotations:
          summary: "Calls to {{ $labels.service }} fail because the gateways of {{ $labels.peer }} are short of CPU."
          description: >-
            Add gateways there, or raise their CPU request and any limit. Another cluster that exports the service would take the excess.
            See docs/reference/gateway.md#overload.
      - alert: CausewayCallersUnknown
        expr: count by (observer) (causeway_gateway_caller_lease_seconds == 0 and causeway_gateway_callers_needed_state == 1)
        for: 30s
        labels: {severity: critical}
        annotations:
          summary: A gateway of this cluster cannot identify its callers.
          description: >-
            Access rules that name callers refuse this cluster's pods. Check that the operators run, are as new as the gateways, and
            reach the API server. Their logs say why the watch of pods fails.

  - name: causeway-objectives
    rules:
      - alert: CausewayBudgetBurning
        expr: max by (observer, service) (causeway_engine_budget_burning_state) == 1
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "Too many calls to {{ $labels.service }} fail or are late for its objectives."
          description: >-
            Until the burn slows, rollouts wait and drills are refused. Run `causewayctl explain` for the service: it shows whether a cluster with
            ready endpoints is reachable or degraded, and how far away it is.
      - alert: CausewayResponsesLate
        expr: max by (observer, service) (causeway_engine_late_responses_ratio) > 0.01
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the responses of {{ $labels.service }} come later than its latencyP99."
          description: Run `causewayctl explain` for the service, and look at the pods of the cluster that serves it.
      - alert: CausewayDestinationFails
        expr: max by (service, peer) (causeway_engine_destination_failed_state)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.service }} fails checks or real calls in {{ $labels.peer }}."
          description: A failover would send callers there, and a drain is refused. `causewayctl status` has the evidence.
      - alert: CausewayHoldForgotten
        expr: max by (service, peer) (causeway_engine_failback_held_seconds) > 14400
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.service }} has been awaiting failback to {{ $labels.peer }} for over four hours."
          description: That cluster gets calls only if the others fail. Once its data has caught up, run `causewayctl failback` for the service.
      - alert: CausewayDrillFailed
        expr: max by (observer, drill, reason) (causeway_drill_problem_state{outcome=~"Failed|Aborted", reason!~"AbortedByAuthor|SpecChanged"})
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The drill {{ $labels.drill }} has failed: {{ $labels.reason }}."
          description: A real failover may fail too. Read `causewayctl drill report`, mend the cause, and run the drill again.
      - alert: CausewayDrillRefused
        expr: max by (observer, drill, reason) (causeway_drill_problem_state{outcome="Refused"})
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The drill {{ $labels.drill }} cannot run: {{ $labels.reason }}."
          description: The failover is not being rehearsed. `kubectl describe failoverdrill` has the cause and the remedy.
      - alert: CausewayDrillOverdue
        expr: max by (observer, drill) (causeway_drill_overdue_seconds) > 900
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The drill {{ $labels.drill }} has missed its schedule."
          description: The operator or the policy store may have been away. Start a run with `causewayctl drill run`.
      - alert: CausewayRequestBudgetBurning
        expr: causeway:request_budget_burn:rate5m > 14.4 and causeway:request_budget_burn:rate1h > 14.4
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Failed requests to {{ $labels.service }} use its error budget {{ $value | humanize }} times faster than allowed."
          description: >-
            This includes the 5xx and gRPC errors of the service's own pods. The service dashboard shows the status and the region. If
            one region is to blame, run `causewayctl drain region NAME`.
      - alert: CausewayTrafficDrift
        expr: max by (observer, service) (causeway_engine_traffic_drift_ratio) > 0.25
        for: 10m
        labels: {severity: info}
        annotations:
          summary: "{{ $value | humanizePercentage }} of the requests to {{ $labels.service }} go to another cluster than intended."
          description: >-
            Gateways avoid a cluster that the operator considers healthy, usually because its pods fail or refuse requests. Compare
            the intended and actual shares in the service dashboard. Session affinity with few clients has the same effect.
      - alert: CausewayRecoverySlow
        expr: |
          sum by (observer, cause) (increase(causeway_failover_recovery_seconds_count{kind="real"}[10m]))
            - sum by (observer, cause) (increase(causeway_failover_recovery_seconds_bucket{kind="real", le=~"5|5.0"}[10m])) > 0.5
        labels: {severity: warning}
        annotations:
          summary: "A failover after {{ $labels.cause }} took more than 5 s."
          description: >-
            Either no other cluster could take the traffic, or the operator or a gateway here was slow. Check their CPU limits and
            logs, and rehearse the same fault with a FailoverDrill.
