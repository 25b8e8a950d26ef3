# A fault for each alert, and a federation in which all is well: `promtool test rules causeway-rules-test.yaml`.
rule_files: [causeway-rules.yaml]
evaluation_interval: 5s

tests:
  - name: all is well
    interval: 5s
    input_series:
      - {series: 'causeway_engine_leading{observer="a", job="j", instance="1"}', values: "1x300"}
      - {series: 'causeway_engine_leading{observer="a", job="j", instance="2"}', values: "0x300"}
      - {series: 'causeway_engine_gateways{observer="a", job="j", instance="1"}', values: "2x300"}
      - {series: 'causeway_engine_gateways{observer="a", job="j", instance="2"}', values: "0x300"}
      - {series: 'causeway_policystore_age_seconds{observer="a", job="j", instance="1"}', values: "2x300"}
      - {series: 'causeway_policystore_no_space_state{observer="a", job="j", instance="1"}', values: "0x300"}
      - {series: 'causeway_policystore_rewound_state{observer="a", job="j", instance="1"}', values: "0x300"}
      - {series: 'causeway_policystore_age_seconds{observer="a", job="j", instance="2"}', values: "900x300"}
      - {series: 'causeway_engine_verdict_info{observer="a", peer="b", region="r", verdict="Reachable", cause="Answers"}', values: "1x300"}
      - {series: 'causeway_engine_region_rtt_seconds{observer="a", from="r", to="s"}', values: "0.066x100 0.07x200"}
      - {series: 'causeway_engine_region_loss_ratio{observer="a", from="r", to="s"}', values: "0.01x300"}
      - {series: 'causeway_engine_record_age_seconds{observer="a", peer="b", region="r"}', values: "1x300"}
      - {series: 'causeway_gateway_self_suspect_state{observer="a", instance="3"}', values: "0x300"}
      - {series: 'causeway_tunnel_path_changes_total{observer="a", cluster="b", state="Up"}', values: "4x300"}
      - {series: 'causeway_engine_failovers_total{observer="a", service="s", from="b", to="c", cause="GatewayDown"}', values: "3x300"}
      - {series: 'causeway_egress_attempts_total{observer="a", cluster="b", outcome="accepted"}', values: "0+100x300"}
      - {series: 'causeway_egress_attempts_total{observer="a", cluster="b", outcome="silent"}', values: "0+1x300"}
    promql_expr_test:
      - {expr: ALERTS, eval_time: 20m, exp_samples: []}
      - expr: causeway:region_rtt_seconds:median1h
        eval_time: 20m
        exp_samples: [{labels: 'causeway:region_rtt_seconds:median1h{from="r", to="s"}', value: 0.07}]

  - name: certificates
    interval: 5s
    input_series:
      - {series: 'causeway_engine_certificate_lifetime_used_ratio{observer="a", role="root", name="old"}', values: "0.8x30"}
      - {series: 'causeway_engine_certificate_lifetime_used_ratio{observer="a", role="root", name="young"}', values: "0.79x30"}
      - {series: 'causeway_engine_certificate_lifetime_used_ratio{observer="a", role="leaf", name="operator"}', values: "0.9x30"}
    promql_expr_test:
      - expr: ALERTS{alertname="CausewayCertificateExpiring"}
        eval_time: 2m
        exp_samples:
          - {labels: 'ALERTS{alertname="CausewayCertificateExpiring", alertstate="firing", severity="warning", observer="a", role="root", name="old"}', value: 1}

  # In "a", a certificate of 24 h has 6 h left after 5 minutes. In "late", renewBefore is 1 h. In "short", the issuer has granted only 6 h.
  - name: renewals
    interval: 1m
    input_series:
      - {series: 'causeway_identity_renew_before_seconds{observer="a", instance="1"}', values: "28800x30"}
      - {series: 'causeway_engine_certificate_expiry_timestamp_seconds{observer="a", instance="1", role="leaf", name="operator"}', values: "21900x30"}
      - {series: 'causeway_engine_certificate_lifetime_used_ratio{observer="a", instance="1", role="leaf", name="operator"}', values: "0.7465+0.0007x30"}
      - {series: 'causeway_gateway_certificate_expiry_timestamp_seconds{observer="a", instance="2"}', values: "21900x30"}
      - {series: 'causeway_gateway_certificate_lifetime_used_ratio{observer="a", instance="2"}', values: "0.7465+0.0007x30"}
      - {series: 'causeway_gateway_certificate_expiry_timestamp_seconds{observer="a", instance="3"}', values: "80000x30"}
      - {series: 'causeway_gateway_certificate_lifetime_used_ratio{observer="a", instance="3"}', values: "0.1x30"}
      - {series: 'causeway_identity_renew_before_seconds{observer="late", instance="1"}', values: "3600x30"}
      - {series: 'causeway_gateway_certificate_expiry_timestamp_seconds{observer="late", instance="2"}', values: "7200x30"}
      - {series: 'causeway_gateway_certificate_lifetime_used_ratio{observer="late", instance="2"}', values: "0.92x30"}
      - {series: 'causeway_identity_renew_before_seconds{observer="short", instance="1"}', values: "28800x30"}
      - {series: 'causeway_gateway_certificate_expiry_timestamp_seconds{observer="short", instance="2"}', values: "10800x30"}
      - {series: 'causeway_gateway_certificate_lifetime_used_ratio{observer="short", instance="2"}', values: "0.5x30"}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="CausewayCertificateNotRenewed"}', eval_time: 4m, exp_samples: []}
      - expr: ALERTS{alertname="CausewayCertificateNotRenewed"}
        eval_time: 10m
        exp_samples:
          - {labels: 'ALERTS{alertname="CausewayCertificateNotRenewed", alertstate="firing", severity="critical", observer="a", process="operator"}', value: 1}
          - {labels: 'ALERTS{alertname="CausewayCertificateNotRenewed", alertstate="firing", severity="critical", observer="a", process="gateway"}', value: 1}

  - name: cert-manager stops in one cluster, and restarts in another
    interval: 30s
    input_series:
      - {series: 'causeway_identity_cert_manager_down_state{observer="a"}', values: "0 1x9"}
      - {series: 'causeway_identity_cert_manager_down_state{observer="b"}', values: "0 1 1 0x7"}
    promql_expr_test:
      - expr: ALERTS{alertname="CausewayCertManagerDown"}
        eval_time: 4m
        exp_samples:
          - {labels: 'ALERTS{alertname="CausewayCertManagerDown", alertstate="firing", severity="warning", observer="a"}', value: 1}

  - name: DNS fails for good, for a minute, and only in a standby
    interval: 30s
    input_series:
      - {series: 'causeway_engine_leading{observer="a", job="j", instance="1"}', values: "1x3 0x6"}
      - {series: 'causeway_engine_leading{observer="a", job="j", instance="2"}', values: "0x3 1x6"}
      - {series: 'causeway_dns_failing_state{observer="a", job="j", instance="1"}', values: "0 1x9"}
      - {series: 'causeway_dns_failing_state{observer="a", job="j", instance="2"}', values: "0 1x9"}
      - {series: 'causeway_engine_leading{observer="b", job="j", instance="1"}', values: "1x10"}
      - {series: 'causeway_engine_leading{observer="b", job="j", instance="2"}', values: "0x10"}
      - {series: 'causeway_dns_failing_state{observer="b", job="j", instance="1"}', values: "0x3 1 1 1 0x3"}
      - {series: 'causeway_dns_failing_state{observer="b", job="j", instance="2"}', values: "1x10"}
    promql_expr_test:
      - {expr: 'ALERTS{alertname="CausewayDNSFailing", alertstate="firing"}', eval_time: 2m, exp_samples: []}
      - expr: 'ALERTS{alertname="CausewayDNSFailing", alertstate="firing"}'
        eval_time: 3m
        exp_samples:
          - {labels: 'ALERTS{alertname="CausewayDNSFailing", alertstate="firing", severity="critical", observer="a"}', value: 1}

  - name: a dead voter, one that restarts, and a filling database
    interval: 30s
    input_series:
      - {series: 'causeway_policystore_voter_down_state{observer="b", instance="1"}', values: "1x10"}
      - {series: 'causeway_policystore_voter_down_state{observer="b", instance="standby"}', values: "0x10"}
      - {series: 'causeway_policystore_voter_down_state{observer="c"}', values: "0 1 1 1 1 0x5"}
      - {series: 'causeway_engine_leading{observer="b", job="j", instance="1"}', values: "1x10"}
      - {series: 'causeway_policystore_database_bytes{observer="b", job="j", instance="1"}', values: "79x4 81x5"}
      - {series: 'causeway_policystore_quota_bytes{observer="b", job="j", instance="1"}', values: "100x10"}
      - {series: 'causeway_engine_leading{observer="old-etcd", job="j", instance="1"}', values: "1x10"}
      - {series: 'causeway_policystore_database_bytes{observer="old-etcd", job="j", instance="1"}', values: "81x10"}
      - {series: 'causeway_policystore_quota_bytes{observer="old-etcd", job="j", instance="1"}', values: "0x10"}
    promql_expr_test:
      - {expr: 'ALERTS{alertstate="firing"}', eval_time: 2m, exp_samples: []}
      - expr: ALERTS
        eval_time: 4m
        exp_samples:
          - {labels: 'ALERTS{alertname="CausewayStoreVoterDown", alertstate="firing", severity="warning", observer="b"}', value: 1}
          - {labels: 'ALERTS{alertname="CausewayStoreFilling", alertstate="firing", severity="warning", observer="b"}', value: 1}

  - name: relays
    interval: 5s
    input_series:
      - {series: 'causeway_engine_verdict_info{observer="a", peer="b", region="r", verdict="LinkDown", cause="OthersReachIt"}', values: "1x30"}
      - {series: 'causeway_engine_relays{observer="a", peer="b", link="direct"}', values: "1x30"}
      - {series: 'causeway_engine_verdict_info{observer="a", peer="c", region="r", verdict="LinkDown", cause="BothDialOut"}', values: "1x30"}
      - {series: 'causeway_engine_relays{observer="a", peer="c", link="none"}', values: "0x30"}
      - {series: 'causeway_engine_verdict_info{observer="a", peer="relayed", region="r", verdict="LinkDown", cause="BothDialOut"}', values: "1x30"}
      - {series: 'causeway_engine_relays{observer="a", peer="relayed", link="none"}', values: "1x30"}
      - {series: 'causeway_engine_verdict_info{observer="a", peer="stranded", region="r", verdict="LinkDown", cause="BothDialOut"}', values: "1x30"}
      - {series: 'causeway_engine_relays{observer="a", peer="stranded", link="none"}', values: "1x5 0x25"}
      - {series: 'causeway_engine_verdict_info{observer="a", peer="e", region="r", verdict="ClusterDown", cause="NobodyReachesIt"}', values: "1x30"}
      - {series: 'causeway_engine_relays{observer="a", peer="e", link="none"}', values: "0x30"}
    promql_expr_test:
      - expr: 'ALERTS{alertname="CausewayPeerDead"}'
        eval_time: 1m
        exp_samples:
          - {labels: 'ALERTS{alertname="CausewayPeerDead", alertstate="firing", severity="critical", observer="a", peer="b", region="r", verdict="LinkDown", cause="OthersReachIt"}', value: 1}
          - {labels: 'ALERTS{alertname="CausewayPeerDead", alertstate="firing", severity="critical", observer="a", peer="e", region="r", verdict="ClusterDown", cause="NobodyReachesIt"}', value: 1}
          - {labels: 'ALERTS{alertname="CausewayPeerDead", alertstate="firing", severity="critical", observer="a", peer="stranded", region="r", verdict="LinkDown", cause="BothDialOut"}', value: 1}

  - name: verdicts
    interval: 5s
    input_series:
      - {series: 'causeway_engine_leading{observer="a", job="j", instance="1"}', values: "1x300"}
      - {series: 'causeway_engine_verdict_info{observer="a", peer="b", region="r", verdict="GatewayDown", cause="Hung"}', values: "1x300"}
      - {series: 'causeway_engine_verdict_info{observer="a", peer="c", region="r", verdict="ControlPlaneDown", cause="APIServerLost"}', values: "1x300"}
      - {series: 'causeway_engine_verdict_info{observer="a", peer="d", region="r", verdict="Unknown", cause="NoGateways"}', values: "1x300"}
      - {series: 'causeway_engine_verdict_info{observer="a", peer="f", region="r", verdict="Reachable", cause="GossipCut"}', values: "1x300"}
      - {series: 'causeway_engine_verdict_info{observer="a", peer="e", region="r", verdict="GatewayDown", cause="Flapping"}', values: "1x4 _x296"}
      - {series: 'causeway_engine_verdict_info{observer="z", peer="b", region="r", verdict="Unknown", cause="SelfSuspected"}', values: "1x300"}
      - {series: 'causeway_gateway_self_suspect_state{observer="y", instance="3"}', values: "1x300"}
    promql_expr_test:
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 10s
        exp_samples:
          - {labels: 'ALERTS{alertname="CausewayPeerDead", alertstate="firing", severity="critical", observer="a", peer="b", region="r", verdict="GatewayDown", cause="Hung"}', value: 1}
          - {labels: 'ALERTS{alertname="CausewayPeerDead", alertstate="firing", severity="critical", observer="a", peer="e", region="r", verdict="GatewayDown", cause="Flapping"}', value: 1}
          - {labels: 'ALERTS{alertname="CausewayPeerFlapping", alertstate="firing", severity="warning", observer="a", peer="e", region="r"}', value: 1}
          - {labels: 'ALERTS{alertname="CausewaySelfSuspected", alertstate="firing", severity="critical", observer="y"}', value: 1}
          - {labels: 'ALERTS{alertname="CausewaySelfSuspected", alertstate="firing", severity="critical", observer="z"}', value: 1}
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 6m
        exp_samples:
          - {labels: 'ALERTS{alertname="CausewayPeerDead", alertstate="firing", severity="critical", observer="a", peer="b", region="r", verdict="GatewayDown", cause="Hung"}', value: 1}
          - {labels: 'ALERTS{alertname="CausewayGossipCut", alertstate="firing", severity="warning", observer="a", peer="f", region="r"}', value: 1}
          - {labels: 'ALERTS{alertname="CausewayPeerControlPlaneDown", alertstate="firing", severity="warning", observer="a", peer="c", region="r", cause="APIServerLost"}', value: 1}
          - {labels: 'ALERTS{alertname="CausewayPeerUnproved", alertstate="firing", severity="warning", observer="a", peer="d", region="r", cause="NoGateways"}', value: 1}
          - {labels: 'ALERTS{alertname="CausewaySelfSuspected", alertstate="firing", severity="critical", observer="y"}', value: 1}
          - {labels: 'ALERTS{alertname="CausewaySelfSuspected", alertstate="firing", severity="critical", observer="z"}', value: 1}

  - name: links, knowledge, traffic
    interval: 5s
    input_series:
      - {series: 'causeway_engine_leading{observer="a", job="j", instance="1"}', values: "1x300"}
      - {series: 'causeway_engine_leading{observer="b", job="j", instance="1"}', values: "0x300"}
      - {series: 'causeway_engine_gateways{observer="a", job="j", instance="1"}', values: "0x300"}
      - {series: 'causeway_policystore_age_seconds{observer="a", job="j", instance="1"}', values: "0+5x300"}
      - {series: 'causeway_policystore_no_space_state{observer="a", job="j", instance="1"}', values: "1x300"}
      - {series: 'causeway_policystore_rewound_state{observer="a", job="j", instance="1"}', values: "1x300"}
      - {series: 'causeway_engine_region_rtt_seconds{observer="a", from="r", to="s"}', values: "0.066x200 0.2x100"}
      - {series: 'causeway_engine_region_loss_ratio{observer="a", from="r", to="s"}', values: "0.1x300"}
      - {series: 'causeway_gossip_clock_skew_seconds{observer="a", cluster="b"}', values: "-300x300"}
      - {series: 'causeway_gossip_clock_skew_seconds{observer="a", cluster="c"}', values: "-0.07x300"}
      - {series: 'causeway_engine_record_age_seconds{observer="a", peer="b", region="r"}', values: "0+5x300"}
      - {series: 'causeway_tunnel_path_changes_total{observer="a", cluster="b", state="Up"}', values: "0+1x300"}
      - {series: 'causeway_engine_failovers_total{observer="a", service="s", from="b", to="c", cause="GatewayDown"}', values: "_x220 1x50 2 3 4 5 6 7 8 9x30"}
      - {series: 'causeway_egress_attempts_total{observer="a", cluster="b", outcome="accepted"}', values: "0+9x300"}
      - {series: 'causeway_egress_attempts_total{observer="a", cluster="b", outcome="silent"}', values: "0+1x300"}
    promql_expr_test:
      - expr: 'ALERTS{alertstate="firing", alertname!~"CausewayFailover.*"}'
        eval_time: 20m
        exp_samples:
          - {labels: 'ALERTS{alertname="CausewayRegionRTTJump", alertstate="firing", severity="warning", from="r", to="s"}', value: 1}
          - {labels: 'ALERTS{alertname="CausewayClockSkew", alertstate="firing", severity="warning", observer="a", cluster="b"}', value: 1}
          - {labels: 'ALERTS{alertname="CausewayRegionLoss", alertstate="firing", severity="warning", from="r", to="s"}', value: 1}
          - {labels: 'ALERTS{alertname="CausewayRecordsOld", alertstate="firing", severity="warning", observer="a", peer="b", region="r"}', value: 1}
          - {labels: 'ALERTS{alertname="CausewayStoreOld", alertstate="firing", severity="warning", observer="a"}', value: 1}
          - {labels: 'ALERTS{alertname="CausewayStoreRewound", alertstate="firing", severity="critical", observer="a"}', value: 1}
          - {labels: 'ALERTS{alertname="CausewayStoreFull", alertstate="firing", severity="critical", observer="a"}', value: 1}
          - {labels: 'ALERTS{alertname="CausewayNoLeader", alertstate="firing", severity="critical", observer="b"}', value: 1}
          - {labels: 'ALERTS{alertname="CausewayNoGateway", alertstate="firing", severity="critical", observer="a"}', value: 1}
          - {labels: 'ALERTS{alertname="CausewayConnectsFail", alertstate="firing", severity="warning", observer="a", cluster="b"}', value: 1}
          - {labels: 'ALERTS{alertname="CausewayPathFlapping", alertstate="firing", severity="warning", observer="a", cluster="b"}', value: 1}
      - expr: 'ALERTS{alertname=~"CausewayFailover.*"}'
        eval_time: 19m # the first move was seen against nothing before it
        exp_samples:
          - {labels: 'ALERTS{alertname="CausewayFailover", alertstate="firing", severity="info", observer="a", service="s", from="b", to="c", cause="GatewayDown"}', value: 1}
      - expr: 'ALERTS{alertname=~"CausewayFailover.*"}'
        eval_time: 24m
        exp_samples:
          - {labels: 'ALERTS{alertname="CausewayFailover", alertstate="firing", severity="info", observer="a", service="s", from="b", to="c", cause="GatewayDown"}', value: 1}
          - {labels: 'ALERTS{alertname="CausewayFailoversOften", alertstate="firing", severity="warning", observer="a", service="s"}', value: 1}

  - name: no operator
    interval: 5s
    input_series: [{series: 'causeway_engine_leading{observer="a"}', values: "1 stale"}]
    promql_expr_test:
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 2m
        exp_samples: [{labels: 'ALERTS{alertname="CausewayOperatorsGone", alertstate="firing", severity="critical", observer="a"}', value: 1}]

  - name: no operator of one cluster of two
    interval: 5s
    input_series:
      - {series: 'causeway_engine_leading{observer="a"}', values: "1x300"}
      - {series: 'causeway_engine_leading{observer="b"}', values: "1 stale"}
    promql_expr_test:
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 2m
        exp_samples: [{labels: 'ALERTS{alertname="CausewayOperatorsGone", alertstate="firing", severity="critical", observer="b"}', value: 1}]

  - name: nothing was ever told
    interval: 5s
    input_series: [{series: 'up', values: "1x300"}]
    promql_expr_test:
      - expr: 'ALERTS{alertstate="firing"}'
        eval_time: 2m
        exp_samples: [{labels: 'ALERTS{alertname="CausewayOperatorsGone", alertstate="firing", severity="critical"}', value: 1}]

  - name: objectives
    interval: 5s
    input_series:
      - {series: 'causeway_engine_leading{observer="a", job="j", instance="1"}', values: "1x300"}
      - {series: 'causeway_engine_budget_burning_state{observer="a", service="bad"}', values: "1x300"}
      - {series: 'causeway_engine_budget_burning_state{observer="a", service="good"}', values: "0x300"}
      - {series: 'causeway_engine_objective_availability_ratio{observer="a", service="bad:80"}', values: "0.984375x300"}
      - {series: 'causeway_engine_objective_availability_ratio{observer="a", service="good:80"}', values: "0.999x300"}
      - {series: 'causeway_gateway_requests_total{observer="a", service="bad:80", result="success"}', values: "0+10x300"}
      - {series: 'causeway_gateway_requests_total{observer="a", service="bad:80", result="failure"}', values: "0+10x300"}
      - {series: 'causeway_gateway_requests_total{observer="a", service="good:80", result="success"}', values: "0+10x300"}
      - {series: 'causeway_gateway_requests_total{observer="a", service="good:80", result="canceled"}', values: "0+10x300"}
      - {series: 'causeway_engine_traffic_drift_ratio{observer="a", service="bad:80"}', values: "0.5x300"}
      - {series: 'causeway_engine_traffic_drift_ratio{observer="a", service="good:80"}', values: "0x100 1x2 0x200"}
      - {series: 'causeway_failover_recovery_seconds_count{observer="a", kind="real", cause="LinkDown"}', values: "0x100 1x200"}
      - {series: 'causeway_failover_recovery_seconds_bucket{observer="a", kind="real", cause="LinkDown", le="5"}', values: "0x300"}
      - {series: 'causeway_failover_recovery_seconds_count{observer="a", kind="real", cause="ClusterDown"}', values: "0x100 1x200"}
      - {series: 'causeway_failover_recovery_seconds_bucket{observer="a", kind="real", cause="ClusterDown", le="5.0"}', values: "0x100 1x200"}
    promql_expr_test:
      - expr: causeway:request_budget_burn:rate5m
        eval_time: 11m
        exp_samples:
          - {labels: 'causeway:request_budget_burn:rate5m{observer="a", service="bad:80"}', value: 32}
          - {labels: 'causeway:request_budget_burn:rate5m{observer="a", service="good:80"}', value: 0}
      - expr: ALERTS
        eval_time: 11m
        exp_samples:
          - {labels: 'ALERTS{alertname="CausewayBudgetBurning", alertstate="firing", severity="critical", observer="a", service="bad"}', value: 1}
          - {labels: 'ALERTS{alertname="CausewayRequestBudgetBurning", alertstate="firing", severity="warning", observer="a", service="bad:80"}', value: 1}
          - {labels: 'ALERTS{alertname="CausewayTrafficDrift", alertstate="firing", severity="info", observer="a", service="bad:80"}', value: 1}
          - {labels: 'ALERTS{alertname="CausewayRecoverySlow", alertstate="firing", severity="warning", observer="a", cause="LinkDown"}', value: 1}

  - name: callers are unknown only where they are needed and no lease runs
    interval: 5s
    input_series:
      - {series: 'causeway_gateway_callers_needed_state{observer="a", instance="1"}', values: "1x30"}
      - {series: 'causeway_gateway_caller_lease_seconds{observer="a", instance="1"}', values: "0x30"}
      - {series: 'causeway_gateway_callers_needed_state{observer="b", instance="1"}', values: "1x30"}
      - {series: 'causeway_gateway_caller_lease_seconds{observer="b", instance="1"}', values: "12x30"}
      - {series: 'causeway_gateway_callers_needed_state{observer="c", instance="1"}', values: "0x30"}
      - {series: 'causeway_gateway_caller_lease_seconds{observer="c", instance="1"}', values: "0x30"}
    promql_expr_test:
      - expr: ALERTS{alertname="CausewayCallersUnknown"}
        eval_time: 1m
        exp_samples:
          - {labels: 'ALERTS{alertname="CausewayCallersUnknown", alertstate="firing", severity="critical", observer="a"}', value: 1}

  - name: the new names, where Thanos has overwritten the label cluster
    interval: 5s
    input_series:
      - {series: 'causeway_engine_leading{observer="a", job="j", instance="1"}', values: "1x300"}
      - {series: 'causeway_policystore_no_space_state{observer="a", job="j", instance="1"}', values: "1x300"}
      - {series: 'causeway_policystore_rewound_state{observer="a", job="j", instance="1"}', values: "1x300"}
      - {series: 'causeway_egress_attempts_total{observer="a", cluster="a", peer="b", outcome="silent"}', values: "0+1x300"}
      - {series: 'causeway_egress_attempts_total{observer="a", cluster="a", peer="c", outcome="accepted"}', values: "0+100x300"}
    promql_expr_test:
      - expr: ALERTS
        eval_time: 5m
        exp_samples:
          - {labels: 'ALERTS{alertname="CausewayStoreFull", alertstate="firing", severity="critical", observer="a"}', value: 1}
          - {labels: 'ALERTS{alertname="CausewayStoreRewound", alertstate="firing", severity="critical", observer="a"}', value: 1}
          - {labels: 'ALERTS{alertname="CausewayConnectsFail", alertstate="firing", severity="warning", observer="a", cluster="a", peer="b"}', value: 1}

  - name: a degraded cluster that was left, one that was not, a standby, and a lossy link
    interval: 5s
    input_series:
      - {series: 'causeway_engine_degraded_ratio{observer="a", service="left:80", peer="b", symptom="Slow"}', values: "0.9x9 stale"}
      - {series: 'causeway_engine_degraded_ratio{observer="a", service="left:80", peer="b", symptom="Abandoned"}', values: "_x10 0.41x50"}
      - {series: 'causeway_engine_degraded_alternative_ratio{observer="a", service="left:80", peer="b", symptom="Abandoned", alternative="c"}', values: "0x60"}
      - {series: 'causeway_engine_degraded_moved_ratio{observer="a", service="left:80", peer="b"}', values: "0.95x60"}
      - {series: 'causeway_engine_degraded_traffic_ratio{observer="a", service="left:80", peer="b"}', values: "0.05x60"}
      - {series: 'causeway_engine_degraded_ratio{observer="a", service="kept:80", peer="b", symptom="Failed"}', values: "1x60"}
      - {series: 'causeway_engine_degraded_moved_ratio{observer="a", service="kept:80", peer="b"}', values: "0x60"}
      - {series: 'causeway_engine_degraded_traffic_ratio{observer="a", service="kept:80", peer="b"}', values: "1x60"}
      - {series: 'causeway_engine_degraded_moved_ratio{observer="a", service="standby:80", peer="b"}', values: "0x60"}
      - {series: 'causeway_engine_degraded_traffic_ratio{observer="a", service="standby:80", peer="b"}', values: "0x60"}
      - {series: 'causeway_engine_degraded_ratio{observer="a", service="lossy:80", peer="b", symptom="Loss"}', values: "0.2x60"}
      - {series: 'causeway_engine_degraded_moved_ratio{observer="a", service="lossy:80", peer="b"}', values: "0x60"}
      - {series: 'causeway_engine_degraded_traffic_ratio{observer="a", service="lossy:80", peer="b"}', values: "1x60"}
    promql_expr_test:
      - expr: ALERTS{alertname=~"CausewayDegraded.*", alertstate="firing"}
        eval_time: 3m
        exp_samples:
          - {labels: 'ALERTS{alertname="CausewayDegraded", alertstate="firing", severity="warning", observer="a", service="left:80", peer="b"}', value: 1}
          - {labels: 'ALERTS{alertname="CausewayDegraded", alertstate="firing", severity="warning", observer="a", service="kept:80", peer="b"}', value: 1}
          - {labels: 'ALERTS{alertname="CausewayDegraded", alertstate="firing", severity="warning", observer="a", service="standby:80", peer="b"}', value: 1}
          - {labels: 'ALERTS{alertname="CausewayDegraded", alertstate="firing", severity="warning", observer="a", service="lossy:80", peer="b"}', value: 1}
          - {labels: 'ALERTS{alertname="CausewayDegradedNotLeft", alertstate="firing", severity="critical", observer="a", service="kept:80", peer="b"}', value: 1}
    alert_rule_test:
      - alertname: CausewayDegradedNotLeft
        eval_time: 3m
        exp_alerts:
          - exp_labels: {severity: critical, observer: a, service: "kept:80", peer: b}
            exp_annotations:
              summary: "kept:80 is degraded in b, which still gets 100% of the calls."
              description: >-
                Failed: 100% in b, and no other cluster is known to do better. For Loss and Queueing, check the link; otherwise the pods
                there, and what they depend on. `causewayctl explain` says where the traffic goes, and whether the policy keeps it from moving.

  - name: the alert on a degraded cluster has the comparison
    interval: 5s
    input_series:
      - {series: 'causeway_engine_degraded_ratio{observer="a", service="s:80", peer="b", symptom="Abandoned"}', values: "0.41x30"}
      - {series: 'causeway_engine_degraded_alternative_ratio{observer="a", service="s:80", peer="b", symptom="Abandoned", alternative="c"}', values: "0x30"}
      - {series: 'causeway_engine_degraded_moved_ratio{observer="a", service="s:80", peer="b"}', values: "0.95x30"}
    alert_rule_test:
      - alertname: CausewayDegraded
        eval_time: 2m
        exp_alerts:
          - exp_labels: {severity: warning, observer: a, service: "s:80", peer: b}
            exp_annotations:
              summary: "s:80 is degraded in b; 95% of its traffic has moved."
              description: >-
                Abandoned: 41% in b, 0% in c. For Loss and Queueing, check the link; otherwise the pods
                there, and what they depend on. `causewayctl explain` says where the traffic goes, and whether the policy keeps it from moving.

  - name: a lapsed lease is told without any call, and a gateway's start is not
    interval: 5s
    input_series:
      - {series: 'causeway_gateway_lease_lapsed_state{observer="a", instance="1", service="shop/lost"}', values: "0 1x20"}
      - {series: 'causeway_gateway_lease_lapsed_state{observer="a", instance="2", service="shop/lost"}', values: "0 1x20"}
      - {series: 'causeway_gateway_lease_lapsed_state{observer="a", instance="1", service="shop/open"}', values: "0x21"}
      - {series: 'causeway_gateway_lease_lapsed_state{observer="a", instance="2", service="shop/open"}', values: "0x3 1 1 0x15"}
    promql_expr_test:
      - expr: ALERTS{alertname="CausewayLeaseLapsed", alertstate="firing"}
        eval_time: 30s
        exp_samples:
          - {labels: 'ALERTS{alertname="CausewayLeaseLapsed", alertstate="firing", severity="critical", observer="a", service="shop/lost"}', value: 1}

  - name: one contained panic is told, and so is a service that stays at its share
    interval: 5s
    input_series:
      - {series: 'causeway_gateway_panics_total{observer="a", instance="1", site="http1"}', values: "0x5 1x40"}
      - {series: 'causeway_gateway_panics_total{observer="a", instance="2", site="http1"}', values: "0x45"}
      - {series: 'causeway_engine_panics_total{observer="a", instance="3"}', values: "0+5x45"}
      - {series: 'causeway_gateway_over_share_total{observer="a", service="shop/leak"}', values: "1+1x45"}
      - {series: 'causeway_gateway_over_share_total{observer="a", service="shop/burst"}', values: "1 9x44"}
    promql_expr_test:
      - expr: ALERTS{alertname=~"CausewayPanicContained|CausewayServiceOverShare", alertstate="firing"}
        eval_time: 3m
        exp_samples:
          - {labels: 'ALERTS{alertname="CausewayPanicContained", alertstate="firing", severity="warning", observer="a", instance="1"}', value: 1}
          - {labels: 'ALERTS{alertname="CausewayPanicContained", alertstate="firing", severity="warning", observer="a", instance="3"}', value: 1}
          - {labels: 'ALERTS{alertname="CausewayServiceOverShare", alertstate="firing", severity="warning", observer="a", service="shop/leak"}', value: 1}

  - name: a lasting shortage of CPU names its gateway or cluster, and the service
    interval: 5s
    input_series:
      - {series: 'causeway_gateway_cpu_shed_total{observer="a", instance="1", pod="gw-0", service="shop/flood:80"}', values: "1+9x45"}
      - {series: 'causeway_gateway_cpu_shed_total{observer="a", instance="2", pod="gw-1", service="shop/burst:80"}', values: "1 9x44"}
      - {series: 'causeway_gateway_cpu_shed_total{observer="b", instance="3", pod="gw-0", service="shop/flood:80", peer="a"}', values: "1+9x45"}
    promql_expr_test:
      - expr: ALERTS{alertname=~"Causeway.*ShortOfCPU", alertstate="firing"}
        eval_time: 2m
        exp_samples:
          - {labels: 'ALERTS{alertname="CausewayGatewayShortOfCPU", alertstate="firing", severity="critical", observer="a", instance="1", pod="gw-0", service="shop/flood:80"}', value: 1}
          - {labels: 'ALERTS{alertname="CausewayPeerShortOfCPU", alertstate="firing", severity="critical", observer="b", peer="a", service="shop/flood:80"}', value: 1}

  - name: drills that fail, are refused or are overdue, and late responses
    interval: 5s
    input_series:
      - {series: 'causeway_drill_problem_state{observer="a", drill="keyless", outcome="Aborted", reason="StandbyFails"}', values: "1x80"}
      - {series: 'causeway_drill_problem_state{observer="a", drill="stopped", outcome="Aborted", reason="AbortedByAuthor"}', values: "1x80"}
      - {series: 'causeway_drill_problem_state{observer="a", drill="typo", outcome="Refused", reason="UnknownTarget"}', values: "1x80"}
      - {series: 'causeway_drill_overdue_seconds{observer="a", drill="missed"}', values: "900+5x80"}
      - {series: 'causeway_drill_overdue_seconds{observer="a", drill="waiting"}', values: "0+5x80"}
      - {series: 'causeway_engine_late_responses_ratio{observer="a", service="slow:80"}', values: "1x80"}
      - {series: 'causeway_engine_late_responses_ratio{observer="a", service="fast:80"}', values: "0.005x80"}
    promql_expr_test:
      - expr: ALERTS{alertname=~"CausewayDrill(Failed|Refused|Overdue)|CausewayResponsesLate", alertstate="firing"}
        eval_time: 6m
        exp_samples:
          - {labels: 'ALERTS{alertname="CausewayDrillFailed", alertstate="firing", severity="warning", observer="a", drill="keyless", reason="StandbyFails"}', value: 1}
          - {labels: 'ALERTS{alertname="CausewayDrillRefused", alertstate="firing", severity="warning", observer="a", drill="typo", reason="UnknownTarget"}', value: 1}
          - {labels: 'ALERTS{alertname="CausewayDrillOverdue", alertstate="firing", severity="warning", observer="a", drill="missed"}', value: 1}
          - {labels: 'ALERTS{alertname="CausewayResponsesLate", alertstate="firing", severity="warning", observer="a", service="slow:80"}', value: 1}

  - name: the autoscaler's query of docs/reference/planned-moves.md#failover-readiness has one value, also between two leaders
    interval: 1m
    input_series:
      - {series: 'causeway_failover_pods_needed{observer="us-west", instance="1", service="shop/checkout"}', values: "6 8 7 stale"}
      - {series: 'causeway_failover_pods_needed{observer="us-west", instance="2", service="shop/checkout"}', values: "_x5 5x15"}
      - {series: 'causeway_failover_pods_needed{observer="us-east", instance="3", service="shop/checkout"}', values: "20x20"}
    promql_expr_test:
      - expr: &pods max(max_over_time(causeway_failover_pods_needed{observer="us-west", service="shop/checkout"}[10m]))
        eval_time: 4m
        exp_samples: [{labels: '{}', value: 8}]
      - expr: *pods
        eval_time: 15m
        exp_samples: [{labels: '{}', value: 5}]

  - name: a change of answers that is only reported pages nobody
    interval: 5s
    input_series:
      - {series: 'causeway_engine_degraded_traffic_ratio{observer="a", service="s:80", peer="b"}', values: "1x60"}
      - {series: 'causeway_engine_degraded_moved_ratio{observer="a", service="s:80", peer="b"}', values: "0x60"}
      - {series: 'causeway_engine_degraded_advisory{observer="a", service="s:80", peer="b"}', values: "1x60"}
    promql_expr_test:
      - expr: ALERTS{alertname=~"CausewayDegraded.*", severity="critical"}
        eval_time: 4m
        exp_samples: []

  - name: a failed destination and a forgotten hold each raise one alert for all observers
    interval: 1m
    input_series:
      - {series: 'causeway_engine_destination_failed_state{observer="a", service="s:80", peer="b", evidence="checks"}', values: "1x20"}
      - {series: 'causeway_engine_destination_failed_state{observer="b", service="s:80", peer="b", evidence="checks"}', values: "1x20"}
      - {series: 'causeway_engine_failback_held_seconds{observer="a", service="old", peer="b"}', values: "14400+60x20"}
      - {series: 'causeway_engine_failback_held_seconds{observer="a", service="new", peer="b"}', values: "0+60x20"}
    promql_expr_test:
      - expr: ALERTS{alertname=~"CausewayDestinationFails|CausewayHoldForgotten"}
        eval_time: 10m
        exp_samples:
          - {labels: 'ALERTS{alertname="CausewayDestinationFails", alertstate="firing", severity="warning", peer="b", service="s:80"}', value: 1}
          - {labels: 'ALERTS{alertname="CausewayHoldForgotten", alertstate="firing", severity="warning", peer="b", service="old"}', value: 1}
