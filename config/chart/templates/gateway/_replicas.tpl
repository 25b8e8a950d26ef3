{{/*
The number that an autoscaled StatefulSet has to keep in its manifest; empty if it needs none. A client-side Helm
upgrade would set a number that the manifest drops back to 1. For a server-side apply, the hook keep-replicas prevents that.
*/}}
{{- define "causeway.pinnedGateways" -}}
{{- if (.Values.gateway.autoscaling).enabled -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace "causeway-gateway" -}}
{{- $free := dig "metadata" "annotations" "federation.causeway.dev/autoscaled" "" . -}}
{{- range dig "metadata" "managedFields" list . -}}
{{- if and (eq .operation "Apply") (ne .manager "causeway-keep-replicas") (not (hasPrefix "v3" $.Capabilities.HelmVersion.Version)) }}{{ $free = true }}{{ end -}}
{{- end -}}
{{- if not $free }}{{ .spec.replicas }}{{ end -}}
{{- end -}}
{{- end -}}
{{- end }}
