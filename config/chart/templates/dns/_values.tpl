{{/*
.Values.dns with its defaults, as YAML. `helm upgrade --reuse-values` from a chart
without these keys does not read the new values.yaml, so its defaults are repeated here.
*/}}
{{- define "causeway.dns" -}}
{{- $dns := deepCopy (.Values.dns | default dict) -}}
{{- range $key, $default := include "causeway.dnsDefaults" . | fromYaml -}}
{{- if not (hasKey $dns $key) }}{{ $_ := set $dns $key $default }}{{ end -}}
{{- end -}}
{{- toYaml $dns -}}
{{- end }}

{{- define "causeway.dnsDefaults" -}}
enabled: true
image: registry.k8s.io/coredns/coredns:v1.14.6
replicas: 2
ttlSeconds: 1
resources:
  requests: {cpu: 50m, memory: 64Mi}
  limits: {memory: 170Mi}
podDisruptionBudget:
  minAvailable: 1
{{- end }}
