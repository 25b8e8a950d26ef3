{{- $expose := .Values.gateway.expose }}
{{- if and (has $expose.type (list "LoadBalancer" "NodePort")) (not $expose.shared) }}
# An address for each replica: the operator reads here what the gateways advertise.
{{- range $n := until (int .Values.gateway.replicas) }}
---
apiVersion: v1
kind: Service
metadata:
  name: causeway-gateway-{{ $n }}
  namespace: {{ $.Release.Namespace }}
  labels:
    federation.causeway.dev/gateway-instance: causeway-gateway-{{ $n }}
    {{- include "causeway.componentLabels" (dict "root" $ "name" "gateway") | nindent 4 }}
  {{- $annotations := deepCopy ($expose.annotations | default dict) }}
  {{- if lt $n (len ($expose.replicaAnnotations | default list)) }}
  {{- $annotations = mergeOverwrite $annotations (index $expose.replicaAnnotations $n) }}
  {{- end }}
  {{- with $annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  type: {{ $expose.type }}
  externalTrafficPolicy: Local
  # A new gateway is ready only once peers have reached it, and one that stops keeps its connections.
  publishNotReadyAddresses: true
  {{- with $expose.ipFamilyPolicy | default (ternary "PreferDualStack" "" (eq $expose.type "NodePort")) }}
  ipFamilyPolicy: {{ . }}
  {{- end }}
  {{- with $expose.loadBalancerClass }}
  loadBalancerClass: {{ . }}
  {{- end }}
  {{- with $expose.loadBalancerSourceRanges }}
  loadBalancerSourceRanges:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  selector:
    statefulset.kubernetes.io/pod-name: causeway-gateway-{{ $n }}
  ports:
    - name: tunnel
      port: {{ $expose.port }}
      targetPort: tunnel
      {{- if lt $n (len $expose.nodePorts) }}
      nodePort: {{ index $expose.nodePorts $n }}
      {{- end }}
{{- end }}
{{- end }}
