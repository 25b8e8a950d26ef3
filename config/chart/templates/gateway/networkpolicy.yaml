{{- if .Values.networkPolicy.enabled }}
# The one port is open to all: mTLS decides there. The egress ports (20000-29999,
# one for each imported service port) are for this cluster's own clients.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: causeway-gateway
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "causeway.componentLabels" (dict "root" . "name" "gateway") | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: causeway-gateway
  {{- include "causeway.egress" . | nindent 2 }}
  ingress:
    - ports:
        - {port: 15443, protocol: TCP}
        {{- if (.Values.gateway.serviceHealth).enabled }}
        - {port: 8082, protocol: TCP}
        {{- end }}
    {{- if not (include "causeway.portRanges" .) }}
    # Without ports: some network plugins ignore endPort, and would open port 20000 alone.
    {{- end }}
    - from:
        {{- toYaml .Values.networkPolicy.clientFrom | nindent 8 }}
      {{- if include "causeway.portRanges" . }}
      ports:
        - {port: 20000, endPort: 29999, protocol: TCP}
        - {port: 20000, endPort: 29999, protocol: UDP}
      {{- end }}
    - ports:
        - {port: 8081, protocol: TCP}
      {{- with .Values.networkPolicy.adminFrom }}
      from:
        {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
