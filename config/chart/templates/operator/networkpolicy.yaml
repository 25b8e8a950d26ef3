{{- if .Values.networkPolicy.enabled }}
# Route tables and gossip go to this cluster's gateways only; what other clusters
# gossip comes through those.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: causeway-operator
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "causeway.componentLabels" (dict "root" . "name" "operator") | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: causeway-operator
  {{- include "causeway.egress" . | nindent 2 }}
  ingress:
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: causeway-gateway
      ports:
        - {port: 15010, protocol: TCP}
        - {port: 15011, protocol: TCP}
    - ports:
        - {port: 8080, protocol: TCP}
      {{- with .Values.networkPolicy.adminFrom }}
      from:
        {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
