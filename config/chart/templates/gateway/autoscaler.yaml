{{- if (.Values.gateway.autoscaling).enabled }}
apiVersion: autoscaling/v2
kind: HorizontalPodAutoscaler
metadata:
  name: causeway-gateway
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "causeway.componentLabels" (dict "root" . "name" "gateway") | nindent 4 }}
spec:
  scaleTargetRef: {apiVersion: apps/v1, kind: StatefulSet, name: causeway-gateway}
  minReplicas: {{ .Values.gateway.replicas }}
  maxReplicas: {{ include "causeway.maxGateways" . }}
  metrics:
    - type: Resource
      resource:
        name: cpu
        target: {type: AverageValue, averageValue: {{ .Values.gateway.autoscaling.targetCPU | default "700m" | quote }}}
  behavior:
    # A gateway that stops ends the connections that outlast its drain.
    scaleDown:
      stabilizationWindowSeconds: 600
      policies:
        - {type: Pods, value: 1, periodSeconds: 120}
{{- end }}
