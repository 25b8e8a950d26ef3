{{/*
The policyTypes and egress rules of a pod's NetworkPolicy. The rule has no peer and no port: the chart cannot know
those of the API server, of other clusters' gateways or of exported pods.
*/}}
{{- define "causeway.egress" -}}
{{- if .Values.networkPolicy.egress -}}
policyTypes: [Ingress, Egress]
egress:
  - {}
{{- else -}}
policyTypes: [Ingress]
{{- end }}
{{- end }}
