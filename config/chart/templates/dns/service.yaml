{{- $dns := include "causeway.dns" . | fromYaml }}
{{- if $dns.enabled }}
# The cluster's DNS forwards clusterset.local to this address: `causewayctl dns install`.
apiVersion: v1
kind: Service
metadata:
  name: causeway-dns
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "causeway.componentLabels" (dict "root" . "name" "dns") | nindent 4 }}
spec:
  {{- with $dns.clusterIP }}
  clusterIP: {{ . | quote }}
  {{- end }}
  selector:
    app.kubernetes.io/name: causeway-dns
  ports:
    - {name: dns, port: 53, targetPort: dns, protocol: UDP}
    - {name: dns-tcp, port: 53, targetPort: dns-tcp, protocol: TCP}
{{- end }}
