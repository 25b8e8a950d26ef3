{{/* What a gateway has to know of its load balancer. `helm upgrade --reuse-values` from a chart without these keys has none of them. */}}
{{- define "causeway.balancerEnv" -}}
{{- $wait := ternary .Values.gateway.peerWaitSeconds 180 (hasKey .Values.gateway "peerWaitSeconds") | int -}}
- name: CAUSEWAY_PEER_WAIT
  value: {{ ternary 0 $wait (eq .Values.gateway.expose.type "None") }}s
{{- with .Values.gateway.expose.proxyProtocolFrom }}
- name: CAUSEWAY_PROXY_PROTOCOL_FROM
  value: {{ join "," . | quote }}
{{- end }}
{{- end }}

{{/* Not empty if the gateways' NetworkPolicy needs endPort: only to keep clients from the admin port. */}}
{{- define "causeway.portRanges" -}}
{{- with .Values.networkPolicy }}
{{- if and .enabled .adminFrom (ne (toString .portRanges) "false") }}true{{ end }}
{{- end }}
{{- end }}

{{- define "causeway.faults.balancer" -}}
{{- $expose := .Values.gateway.expose -}}
{{- $replicas := int .Values.gateway.replicas -}}
{{- if and $expose.shared (ne $expose.type "LoadBalancer") }}
gateway.expose.shared is true and gateway.expose.type is {{ $expose.type }}: set the type to LoadBalancer, or remove shared
{{- end }}
{{- if and $expose.shared (gt (add $expose.port (include "causeway.maxGateways" .)) 65536) }}
gateway.expose.port is {{ $expose.port }}, and a shared load balancer needs {{ include "causeway.maxGateways" . }} ports from there on: choose a lower one
{{- end }}
{{- with $expose.replicaAnnotations }}
{{- if or $expose.shared (not (has $expose.type (list "LoadBalancer" "NodePort"))) }}
gateway.expose.replicaAnnotations is set, but the replicas have no Services of their own: use gateway.expose.annotations, or the type LoadBalancer or NodePort without shared
{{- else if ne (len .) $replicas }}
gateway.expose.replicaAnnotations has {{ len . }} entries for {{ $replicas }} replicas: give exactly one for each replica, in order; {} is none
{{- end }}
{{- end }}
{{- end }}

{{/* The most replicas that the chart expects. */}}
{{- define "causeway.maxGateways" -}}
{{- if (.Values.gateway.autoscaling).enabled }}{{ .Values.gateway.autoscaling.maxReplicas | default 8 }}{{ else }}{{ .Values.gateway.replicas }}{{ end -}}
{{- end }}

{{- define "causeway.faults.autoscaling" -}}
{{- if (.Values.gateway.autoscaling).enabled }}
{{- if lt (int (include "causeway.maxGateways" .)) (int .Values.gateway.replicas) }}
gateway.autoscaling.maxReplicas is below gateway.replicas, which is the least number: raise the one, or lower the other
{{- end }}
{{- if or .Values.gateway.expose.addresses .Values.gateway.expose.nodePorts }}
gateway.autoscaling is enabled and gateway.expose.addresses or nodePorts is set: a replica that the autoscaler adds would have none; remove them, or set gateway.replicas by hand
{{- end }}
{{- end }}
{{- end }}
