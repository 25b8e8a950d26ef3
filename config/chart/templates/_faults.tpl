{{/*
Every fault of the values that the schema cannot see, a line each: what is wrong
and what to do. templates/faults.yaml fails with all of them at once.
*/}}
{{- define "causeway.faults" -}}
{{ include "causeway.faults.cluster" . }}
{{ include "causeway.faults.labels" . }}
{{ include "causeway.faults.replicas" . }}
{{ include "causeway.faults.expose" . }}
{{ include "causeway.faults.balancer" . }}
{{ include "causeway.faults.autoscaling" . }}
{{ include "causeway.faults.proxy" . }}
{{ if .Values.networkPolicy.enabled }}{{ include "causeway.faults.peers" . }}{{ end }}
{{ include "causeway.faults.hooks" . }}
{{ include "causeway.faults.store" . }}
{{ include "causeway.faults.tracing" . }}
{{ if .Values.meshFederation.create }}{{ include "causeway.faults.federation" . }}{{ end }}
{{- end }}

{{- define "causeway.faults.cluster" -}}
{{- if eq (toString .Values.enabled) "false" }}
enabled is false, and the chart is installed all the same: give the umbrella chart's dependency `condition: causeway.enabled`, or remove the value
{{- end }}
{{- if not .Values.image.repository }}
image.repository is missing: push the images to a registry of yours with `make push-images`, and name it with --set image.repository, or causewayctl's --image-repository
{{- end }}
{{- if ne .Release.Namespace "causeway-system" }}
the namespace is {{ .Release.Namespace }}: Causeway runs in causeway-system only; run helm with --namespace causeway-system --create-namespace
{{- end }}
{{- if and .Values.certManager.check (not (.Capabilities.APIVersions.Has "cert-manager.io/v1")) }}
cert-manager is missing (the API server does not know cert-manager.io/v1): install it first, see https://cert-manager.io/docs/installation; for `helm template`, set certManager.check=false
{{- end }}
{{- end }}

{{- define "causeway.faults.labels" -}}
{{- range $part := list "operator" "gateway" "store" "dns" "hooks" }}
{{- range $key, $_ := (get $.Values $part | default dict).podLabels }}
{{- if or (regexMatch "^app.kubernetes.io/(name|component|part-of|version|managed-by)$" $key) (hasKey ($.Values.commonLabels | default dict) $key) }}
{{ $part }}.podLabels names {{ $key }}, which the chart or commonLabels sets: remove it
{{- end }}
{{- end }}
{{- end }}
{{- range $key, $_ := .Values.commonLabels }}
{{- if hasPrefix "app.kubernetes.io/" $key }}
commonLabels names {{ $key }}: the chart and its selectors set the labels of app.kubernetes.io; remove it
{{- end }}
{{- end }}
{{- end }}

{{/* Not empty where an address ends in a port that cannot be. */}}
{{- define "causeway.badPort" -}}
{{- $port := regexFind ":[0-9]+$" . | trimPrefix ":" -}}
{{- if and $port (or (lt (atoi $port) 1) (gt (atoi $port) 65535)) }}bad{{ end -}}
{{- end }}

{{- define "causeway.faults.hooks" -}}
{{- if and .Values.hooks.upgradeMCS (not .Values.hooks.crds) }}
hooks.upgradeMCS is true and hooks.crds is false: that hook does the upgrade; turn it on, or run `causeway-operator crds --upgrade-mcs` yourself
{{- end }}
{{- end }}

{{- define "causeway.faults.replicas" -}}
{{- $dns := include "causeway.dns" . | fromYaml }}
{{- if and $dns.enabled (lt (int $dns.replicas) 1) }}
dns.replicas is {{ $dns.replicas }}: set 1 or more, 2 to survive the loss of a node; or set dns.enabled=false
{{- end }}
{{- if lt (int .Values.operator.replicas) 1 }}
operator.replicas is {{ .Values.operator.replicas }}: set 1 or more, 2 to survive the loss of a node
{{- end }}
{{- if or (lt (int .Values.gateway.replicas) 1) (gt (int .Values.gateway.replicas) 16) }}
gateway.replicas is {{ .Values.gateway.replicas }}: set 1 to 16, 2 to survive the loss of a node
{{- end }}
{{- end }}

{{- define "causeway.faults.expose" -}}
{{- $expose := .Values.gateway.expose -}}
{{- $replicas := int .Values.gateway.replicas -}}
{{- if $expose.nodePorts }}
{{- if ne $expose.type "NodePort" }}
gateway.expose.nodePorts is set and gateway.expose.type is {{ $expose.type }}: set the type to NodePort, or remove nodePorts
{{- else if lt (len $expose.nodePorts) $replicas }}
gateway.expose.nodePorts has {{ len $expose.nodePorts }} ports for {{ $replicas }} replicas: give one for each replica, or none
{{- else if ne (len $expose.nodePorts) (len (uniq $expose.nodePorts)) }}
gateway.expose.nodePorts names a port twice: each replica needs its own
{{- end }}
{{- end }}
{{- if and (eq $expose.type "HostPort") (hasKey .Values.gateway.affinity "podAntiAffinity") }}
gateway.affinity.podAntiAffinity cannot be set with gateway.expose.type HostPort: the chart sets it, so that no two gateways want the same port of a node; remove yours, or choose another type
{{- end }}
{{- if and (ne $expose.type "LoadBalancer") (or $expose.loadBalancerClass $expose.loadBalancerSourceRanges) }}
gateway.expose.loadBalancerClass or loadBalancerSourceRanges is set and gateway.expose.type is {{ $expose.type }}: set the type to LoadBalancer, or remove them
{{- end }}
{{- if eq $expose.type "Outbound" }}
{{- if $expose.addresses }}
gateway.expose.addresses is set and gateway.expose.type is Outbound: remove the addresses, or choose a type that other clusters can dial
{{- end }}
{{- if not .Values.meshFederation.create }}
gateway.expose.type is Outbound and meshFederation.create is false: set the type to None, and give each gateway an address that ends in .invalid in your MeshFederation's spec.gateway.addresses
{{- end }}
{{- end }}
{{- with $expose.addresses }}
{{- if not $.Values.meshFederation.create }}
gateway.expose.addresses is set and meshFederation.create is false: write them into your MeshFederation's spec.gateway.addresses instead
{{- end }}
{{- if ne (len .) $replicas }}
gateway.expose.addresses has {{ len . }} addresses for {{ $replicas }} replicas: give exactly one for each replica, in order
{{- else if and (ne (len .) (len (uniq .))) (or (not $expose.shared) (regexMatch ":[0-9]+( |$)" (join " " .))) }}
gateway.expose.addresses names an address twice: each replica needs its own, since peers connect to each one
{{- end }}
{{- range . }}
{{- if not (regexMatch "^([A-Za-z0-9.-]+|\\[[0-9A-Fa-f:.]+\\])(:[0-9]{1,5})?$" .) }}
gateway.expose.addresses: {{ . | quote }} is no address: write host or host:port, an IPv6 address in brackets
{{- else if include "causeway.badPort" . }}
gateway.expose.addresses: {{ . | quote }} has no port that exists: 1 to 65535
{{- else if and (eq $expose.type "NodePort") (not $expose.nodePorts) (not (regexMatch ":[0-9]+$" .)) }}
gateway.expose.addresses: {{ . | quote }} has no port, and Kubernetes chooses the node ports: write host:port, or set gateway.expose.nodePorts
{{- end }}
{{- end }}
{{- end }}
{{- end }}

{{- define "causeway.faults.federation" -}}
{{- if not .Values.federation.name }}
federation.name is missing: set the name that all members share, for example --set federation.name=demo
{{- end }}
{{- if not .Values.cluster.name }}
cluster.name is missing: set a name that no other member has, for example --set cluster.name=eu-west
{{- end }}
{{- if not .Values.cluster.region }}
cluster.region is missing: set the region this cluster stands in; routing policies order regions
{{- end }}
{{- if not (or .Values.trustDomain (.Values.issuer).create) }}
trustDomain is missing: set the SPIFFE trust domain that your issuer issues for, for example mesh.example.org
{{- end }}
{{- if and (.Values.issuer).create .Values.issuerRef.name }}
issuer.create is true and issuerRef.name is set: remove issuerRef.name, or set issuer.create=false to use your own issuer
{{- else if not (or .Values.issuerRef.name (.Values.issuer).create) }}
issuerRef.name is missing: name the cert-manager issuer of this cluster's identities, or set issuer.create=true
{{- end }}
{{- with .Values.issuerRef }}
{{- if and (eq .group "cert-manager.io") (not (has (default "ClusterIssuer" .kind) (list "Issuer" "ClusterIssuer"))) }}
issuerRef.kind is {{ .kind }}: cert-manager.io has Issuer and ClusterIssuer; for an external issuer set issuerRef.group too
{{- end }}
{{- end }}
{{- if not .Values.policyStore.secretName }}
policyStore.secretName is missing: name the Secret in causeway-system that holds ca.crt, tls.crt and tls.key for the store
{{- end }}
{{- if not (or .Values.policyStore.endpoints (.Values.store).enabled (.Values.store).recovered .Values.federation.members (.Values.join | default dict).tokenSecretName) }}
policyStore.endpoints is empty: give the etcd members' URLs, for example --set 'policyStore.endpoints={https://10.40.0.1:2379}', or set store.enabled=true for the built-in store
{{- end }}
{{- range .Values.policyStore.endpoints }}
{{- if not (regexMatch "^https://([A-Za-z0-9.-]+|\\[[0-9A-Fa-f:.]+\\]):[0-9]{1,5}$" .) }}
policyStore.endpoints: {{ . | quote }} cannot be used: write https://host:port; plain http is refused because members tell each other there whom to trust
{{- else if include "causeway.badPort" . }}
policyStore.endpoints: {{ . | quote }} has no port that exists: 1 to 65535
{{- end }}
{{- end }}
{{- $authority := .Values.authority | default dict }}
{{- $places := omit (default dict (default dict .Values.defaults).residency) "maxPolicyAge" }}
{{- if and $places (not $authority.locations) (not (has .Values.trustDomain (list "" (printf "%s.%s.causeway.internal" .Values.cluster.name .Values.federation.name)))) }}
defaults.residency is set and authority.locations is empty: say there where clusters stand; without it no service may be called from or in any of them
{{- end }}
{{- range $authority.locations }}
{{- if and (eq .cluster $.Values.cluster.name) (ne (toString .region) $.Values.cluster.region) }}
authority.locations has this cluster ({{ .cluster }}) in region {{ .region }} and cluster.region is {{ $.Values.cluster.region }}: make them the same, or every residency takes its services away
{{- end }}
{{- end }}
{{- range .Values.federation.members }}
{{- if and (eq .name $.Values.cluster.name) (ne (toString .region) $.Values.cluster.region) }}
federation.members has this cluster ({{ .name }}) in region {{ .region }} and cluster.region is {{ $.Values.cluster.region }}: make them the same
{{- end }}
{{- end }}
{{- range .Values.seeds }}
{{- if eq .cluster $.Values.cluster.name }}
seeds names this cluster itself ({{ .cluster }}): seeds are other members; remove the entry
{{- end }}
{{- end }}
{{- end }}
