apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: causeway-gateway
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "causeway.componentLabels" (dict "root" . "name" "gateway") | nindent 4 }}
spec:
  {{- $budget := .Values.gateway.podDisruptionBudget }}
  {{- $replicas := int .Values.gateway.replicas }}
  {{- $scaled := (.Values.gateway.autoscaling).enabled }}
  {{- $most := dig "maxUnavailable" 1 $budget }}
  {{- if or (ne (toString $budget.minAvailable) "1") (and (le $replicas 1) (not $scaled)) }}
  minAvailable: {{ $budget.minAvailable }}
  {{- else if or $scaled (hasSuffix "%" (toString $most)) }}
  maxUnavailable: {{ $most }}
  {{- else }}
  {{- /* The two fields exclude each other, and server-side apply cannot remove a minAvailable that another tool has set. */}}
  minAvailable: {{ max 0 (sub $replicas (int $most)) }}
  {{- end }}
  # A pod that is not ready serves nobody, and must not block a node drain.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: causeway-gateway
