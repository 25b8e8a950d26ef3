{{- $expose := .Values.gateway.expose }}
{{- if and $expose.shared (eq $expose.type "LoadBalancer") }}
# One load balancer, with a port for each replica. The operator writes the EndpointSlices.
apiVersion: v1
kind: Service
metadata:
  name: causeway-gateways
  namespace: {{ .Release.Namespace }}
  labels:
    federation.causeway.dev/gateway-ports: "true"
    {{- include "causeway.componentLabels" (dict "root" . "name" "gateway") | nindent 4 }}
  {{- with $expose.annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: LoadBalancer
  # Local has one health check for all ports, and would send a replica's peers to another replica's node.
  externalTrafficPolicy: Cluster
  {{- with $expose.ipFamilyPolicy }}
  ipFamilyPolicy: {{ . }}
  {{- end }}
  {{- with $expose.loadBalancerClass }}
  loadBalancerClass: {{ . }}
  {{- end }}
  {{- with $expose.loadBalancerSourceRanges }}
  loadBalancerSourceRanges:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  ports:
    {{- range $n := until (int (include "causeway.maxGateways" .)) }}
    - {name: causeway-gateway-{{ $n }}, port: {{ add $expose.port $n }}, targetPort: 15443}
    {{- end }}
{{- end }}
