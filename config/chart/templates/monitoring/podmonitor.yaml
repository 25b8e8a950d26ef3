{{- if .Values.podMonitor.enabled }}
{{- $names := list "operator" "gateway" }}
{{- if (include "causeway.dns" . | fromYaml).enabled }}{{ $names = append $names "dns" }}{{ end }}
{{- range $names }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: causeway-{{ . }}
  namespace: {{ $.Release.Namespace }}
  labels:
    {{- include "causeway.componentLabels" (dict "root" $ "name" .) | nindent 4 }}
    {{- with $.Values.podMonitor.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: causeway-{{ . }}
  podMetricsEndpoints:
    - port: {{ ternary "metrics" "admin" (eq . "dns") }}
      path: /metrics
      interval: {{ $.Values.podMonitor.interval }}
      {{- with $.Values.cluster.name }}
      relabelings:
        - targetLabel: observer
          replacement: {{ . }}
      {{- end }}
{{- end }}
{{- end }}
