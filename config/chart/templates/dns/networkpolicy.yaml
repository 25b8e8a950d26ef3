{{- $dns := include "causeway.dns" . | fromYaml }}
{{- if and $dns.enabled .Values.networkPolicy.enabled }}
# Queries come from the cluster's DNS, which may use its node's address (NodeLocal DNS).
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: causeway-dns
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "causeway.componentLabels" (dict "root" . "name" "dns") | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: causeway-dns
  {{- include "causeway.egress" . | nindent 2 }}
  ingress:
    - ports:
        - {port: 1053, protocol: UDP}
        - {port: 1053, protocol: TCP}
      {{- with .Values.networkPolicy.dnsFrom }}
      from:
        {{- toYaml . | nindent 8 }}
        # The operators ask directly, to tell a missing forwarding rule from servers that are down.
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: causeway-operator
      {{- end }}
    - ports:
        - {port: 8080, protocol: TCP}
        - {port: 8181, protocol: TCP}
        - {port: 9153, protocol: TCP}
      {{- with .Values.networkPolicy.adminFrom }}
      from:
        {{- toYaml . | nindent 8 }}
      {{- end }}
{{- end }}
