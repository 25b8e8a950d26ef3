{{- if and .Values.networkPolicy.enabled (include "causeway.store" . | fromYaml).enabled }}
# Other clusters' operators and members come through this cluster's gateways.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: causeway-store
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "causeway.componentLabels" (dict "root" . "name" "store") | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: causeway-store
  {{- include "causeway.egress" . | nindent 2 }}
  ingress:
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: causeway-gateway
      ports:
        - {port: 2379, protocol: TCP}
        - {port: 2380, protocol: TCP}
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: causeway-operator
      ports:
        - {port: 2379, protocol: TCP}
{{- end }}
