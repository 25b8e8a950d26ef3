{{/*
The policyTypes and egress rules of a pod's NetworkPolicy. The rule has no peer and no port: the chart cannot know
those of the API server, of other clusters' gateways or of exported pods.
*/}}
{{- define "causeway.egress" -}}
{{- if include "causeway.opensEgress" . -}}
policyTypes: [Ingress, Egress]
egress:
  - {}
{{- else -}}
policyTypes: [Ingress]
{{- end }}
{{- end }}

{{/* Not empty if the rule is wanted. Policies add up, so an upgrade does not add it beside narrower rules of the user's. */}}
{{- define "causeway.opensEgress" -}}
{{- $closed := false }}
{{- $restricted := false }}
{{- if and .Values.networkPolicy.egress .Release.IsUpgrade }}
{{- range (lookup "networking.k8s.io/v1" "NetworkPolicy" .Release.Namespace "").items }}
{{- if eq .metadata.name "causeway-gateway" }}
{{- $closed = not .spec.egress }}
{{- else if .spec.egress }}
{{- $restricted = true }}
{{- end }}
{{- end }}
{{- end }}
{{- if and .Values.networkPolicy.egress (not (and $closed $restricted)) }}true{{ end }}
{{- end }}
