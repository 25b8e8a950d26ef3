{{/*
The number that an autoscaled StatefulSet has to keep in its manifest; empty if it needs none. A client-side Helm
upgrade would set a number that the manifest drops back to 1. For a server-side apply, the hook keep-replicas prevents that.
Helm 3 and causewayctl always upgrade on the client, and Helm 4 does after either of them.
*/}}
{{- define "causeway.pinnedGateways" -}}
{{- if (.Values.gateway.autoscaling).enabled -}}
{{- with lookup "apps/v1" "StatefulSet" .Release.Namespace "causeway-gateway" -}}
{{- $applied := false -}}
{{- $onClient := or (hasPrefix "v3" $.Capabilities.HelmVersion.Version) ($.Capabilities.APIVersions.Has "federation.causeway.dev/causewayctl") -}}
{{- range dig "metadata" "managedFields" list . -}}
{{- if and (eq .operation "Apply") (ne .manager "causeway-keep-replicas") }}{{ $applied = true }}{{ end -}}
{{- if and (eq .operation "Update") (eq .manager "helm") }}{{ $onClient = true }}{{ end -}}
{{- end -}}
{{- if not (or (dig "metadata" "annotations" "federation.causeway.dev/autoscaled" "" .) (and $applied (not $onClient))) }}{{ .spec.replicas }}{{ end -}}
{{- end -}}
{{- end -}}
{{- end }}
