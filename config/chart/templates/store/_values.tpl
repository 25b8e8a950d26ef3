{{/*
.Values.store with its defaults, as YAML, and founder: whether this cluster has the first member.
Where members are declared, no values say that, and a voter has a member.
`helm upgrade --reuse-values` from a chart without these keys does not read the new values.yaml.
*/}}
{{- define "causeway.store" -}}
{{- $store := deepCopy (.Values.store | default dict) -}}
{{- range $key, $default := include "causeway.storeDefaults" . | fromYaml -}}
{{- if not (hasKey $store $key) }}{{ $_ := set $store $key $default }}{{ end -}}
{{- end -}}
{{- $_ := set $store "declared" (not (empty .Values.federation.members)) -}}
{{- range .Values.federation.members -}}
{{- if and (eq .name $.Values.cluster.name) (or .voter (gt (int64 .revision) 1)) }}{{ $_ = set $store "enabled" (not (empty .voter)) }}{{ end -}}
{{- end -}}
{{- $_ = set $store "founder" (and $store.enabled (not $store.join) (not $store.declared) (not $store.recovered)) -}}
{{- $_ = set $store "host" (printf "causeway-store.%s.svc" .Release.Namespace) -}}
{{- toYaml $store -}}
{{- end }}

{{- define "causeway.storeDefaults" -}}
enabled: false
join: false
recovered: false
members: []
size: 4Gi
resources:
  requests: {cpu: 100m, memory: 256Mi}
  limits: {memory: 1Gi}
{{- end }}

{{/* Where the gateways relay connections for the store to. Old values without the member must not cut off one that votes. */}}
{{- define "causeway.storeEnv" -}}
{{- $store := include "causeway.store" . | fromYaml -}}
{{- if or $store.enabled (and (or $store.declared $store.recovered (.Values.join).tokenSecretName) (not .Values.policyStore.endpoints)) -}}
- name: CAUSEWAY_STORE_ADDRESS
  value: {{ $store.host }}:2379
- name: CAUSEWAY_STORE_PEER_ADDRESS
  value: {{ $store.host }}:2380
{{- end }}
{{- end }}

{{- define "causeway.faults.store" -}}
{{- $store := include "causeway.store" . | fromYaml }}
{{- $token := (.Values.join | default dict).tokenSecretName }}
{{- if and (not $store.enabled) (not $store.declared) (or $store.join $store.members) }}
store.join or store.members is set and store.enabled is false: set store.enabled=true, or remove them
{{- end }}
{{- if and .Release.IsUpgrade (or $token $store.declared $store.recovered) (not $store.enabled) (.Capabilities.APIVersions.Has "federation.causeway.dev/v1alpha1/MeshFederation") }}
{{- $installed := lookup "federation.causeway.dev/v1alpha1" "MeshFederation" "" (.Values.meshFederation.name | default .Values.federation.name) }}
{{- range dig "status" "conditions" list $installed }}
{{- if and (eq .reason "StoreVoter") (ne (dig "metadata" "annotations" "federation.causeway.dev/allow-uninstall" "" $installed) "true") }}
store.enabled is false, but this cluster runs a voting member of the policy store: add store.enabled=true and store.join=true, which `causewayctl store grow` had set, or its entry in federation.members with voter, to your values; or run `causewayctl store remove-member` first
{{- end }}
{{- end }}
{{- end }}
{{- if $store.enabled }}
{{- if not .Values.meshFederation.create }}
store.enabled is true and meshFederation.create is false: the built-in store takes its names from federation.name and cluster.name; let the chart create the MeshFederation, or run a store of your own
{{- end }}
{{- if has .Values.cluster.name (list "root" "policy-store") }}
cluster.name is {{ .Values.cluster.name }}, which belongs to the policy store itself: choose another
{{- end }}
{{- if ne .Values.policyStore.secretName "causeway-store" }}
store.enabled is true and policyStore.secretName is {{ .Values.policyStore.secretName }}: the built-in store writes the Secret causeway-store; remove policyStore.secretName
{{- end }}
{{- if eq .Values.gateway.expose.type "Outbound" }}
store.enabled is true and gateway.expose.type is Outbound: other clusters reach the store through this cluster's gateways; expose them, or run the store in another cluster
{{- end }}
{{- end }}
{{- if $store.founder }}
{{- if and .Release.IsUpgrade (.Capabilities.APIVersions.Has "federation.causeway.dev/v1alpha1/MeshFederation") (not $token) }}
{{- if dig "status" "admitted" false (lookup "federation.causeway.dev/v1alpha1" "MeshFederation" "" (.Values.meshFederation.name | default .Values.federation.name)) }}
this cluster has joined its federation, and these values would found another store: keep federation.members or join.tokenSecretName
{{- end }}
{{- end }}
{{- if $token }}
store.enabled is true in a cluster that joins by a token, and would found a second store: set store.join=true to add a member to the federation's store, or use `causewayctl store grow`
{{- else if .Values.policyStore.endpoints }}
store.enabled is true and policyStore.endpoints is set: remove the endpoints to use the built-in store, or set store.enabled=false to use your own
{{- end }}
{{- if has .Values.cluster.name $store.members }}
store.members names this cluster itself ({{ .Values.cluster.name }}): list only the other clusters
{{- end }}
{{- else if $store.declared }}
{{- if and $store.enabled .Values.policyStore.endpoints }}
this cluster is a voter and policyStore.endpoints is set: remove the endpoints to use the built-in store, or remove voter to use your own
{{- end }}
{{- else if $store.enabled }}
{{- if not (or $token $store.recovered) }}
store.join is true and join.tokenSecretName is empty: only a cluster that has joined by a token can run a further member
{{- end }}
{{- if $store.members }}
store.members is set and store.join is true: set store.members in the founder only
{{- end }}
{{- end }}
{{- end }}
