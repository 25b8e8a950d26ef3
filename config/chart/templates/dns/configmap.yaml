{{- $dns := include "causeway.dns" . | fromYaml }}
{{- if $dns.enabled }}
# No cache: every answer comes from memory already, and a cache would keep "no such name"
# after an export. With noendpoints and labels CoreDNS holds only the Services and
# EndpointSlices of imports, whatever the size of the cluster.
apiVersion: v1
kind: ConfigMap
metadata:
  name: causeway-dns
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "causeway.componentLabels" (dict "root" . "name" "dns") | nindent 4 }}
data:
  Corefile: |
    clusterset.local:1053 {
        errors
        health :8080
        ready :8181
        prometheus :9153
        kubernetes clusterset.local {
            multicluster clusterset.local
            noendpoints
            labels multicluster.kubernetes.io/service-name
            ttl {{ int $dns.ttlSeconds }}
        }
        loadbalance
        reload
    }
{{- end }}
