apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: causeway-gateway
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "causeway.componentLabels" (dict "root" . "name" "gateway") | nindent 4 }}
spec:
  {{- $budget := .Values.gateway.podDisruptionBudget }}
  {{- if and (eq (toString $budget.minAvailable) "1") (or (gt (int .Values.gateway.replicas) 1) (.Values.gateway.autoscaling).enabled) }}
  maxUnavailable: {{ dig "maxUnavailable" 1 $budget }}
  # The two exclude each other, and a tool that takes the object over would leave the earlier one's field.
  minAvailable: null
  {{- else }}
  minAvailable: {{ $budget.minAvailable }}
  {{- end }}
  # A pod that is not ready serves nobody, and must not block a node drain.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: causeway-gateway
