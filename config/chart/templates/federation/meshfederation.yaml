{{- if .Values.meshFederation.create }}
apiVersion: federation.causeway.dev/v1alpha1
kind: MeshFederation
metadata:
  name: {{ .Values.meshFederation.name | default .Values.federation.name }}
  labels:
    {{- include "causeway.labels" . | nindent 4 }}
spec:
  federation: {{ .Values.federation.name | quote }}
  cluster:
    name: {{ .Values.cluster.name | quote }}
    region: {{ .Values.cluster.region | quote }}
    {{- with .Values.cluster.zone }}
    zone: {{ . | quote }}
    {{- end }}
    {{- with .Values.cluster.jurisdiction }}
    jurisdiction: {{ . | quote }}
    {{- end }}
    {{- with .Values.cluster.instanceID }}
    instanceID: {{ . | quote }}
    {{- end }}
  trustDomain: {{ .Values.trustDomain | default (printf "%s.%s.causeway.internal" .Values.cluster.name .Values.federation.name) | quote }}
  {{- with .Values.podNetwork }}
  podNetwork: {{ . }}
  {{- end }}
  {{- with (.Values.access | default dict).default }}
  access:
    default: {{ . }}
  {{- end }}
  {{- $token := (.Values.join | default dict).tokenSecretName }}
  {{- with $token }}
  join:
    tokenSecretRef:
      name: {{ . | quote }}
  {{- end }}
  {{- with .Values.federation.reference | default (.Values.global).causewayReference }}
  reference:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with .Values.federation.members }}
  members:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- if or .Values.policyStore.endpoints (not (or $token .Values.federation.members)) }}
  policyStore:
    endpoints:
      {{- $store := include "causeway.store" . | fromYaml }}
      {{- toYaml (ternary (list (printf "https://%s:2379" $store.host)) .Values.policyStore.endpoints (or $store.founder (and $store.recovered (empty .Values.policyStore.endpoints)))) | nindent 6 }}
    tlsSecretRef:
      name: {{ .Values.policyStore.secretName | quote }}
    unsignedValues: {{ .Values.policyStore.unsignedValues }}
  {{- end }}
  issuerRef:
    {{- if (.Values.issuer).create }}
    {{- toYaml (dict "name" "causeway-root" "kind" "Issuer" "group" "cert-manager.io") | nindent 4 }}
    {{- else }}
    {{- toYaml .Values.issuerRef | nindent 4 }}
    {{- end }}
  identity:
    {{- toYaml (omit .Values.identity "commonName") | nindent 4 }}
    {{- with .Values.identity.commonName }}
    commonName: {{ . | quote }}
    {{- end }}
  {{- $expose := .Values.gateway.expose }}
  {{- if or .Values.gateway.transit $expose.addresses (eq $expose.type "Outbound") }}
  gateway:
  {{- end }}
  {{- if .Values.gateway.transit }}
    transit: true
  {{- end }}
  {{- if eq $expose.type "Outbound" }}
    # Names that never resolve. A pod's IP could belong to another pod in a peer's network.
    addresses:
      {{- range $n := until (int .Values.gateway.replicas) }}
      - instance: causeway-gateway-{{ $n }}
        address: causeway-gateway-{{ $n }}.outbound-only.invalid.:15443
      {{- end }}
  {{- end }}
  {{- with $expose.addresses }}
  {{- $port := get (dict "LoadBalancer" $expose.port "HostPort" $expose.hostPort) $expose.type | default 15443 | int }}
    addresses:
      {{- range $n, $address := . }}
      {{- if and (eq $expose.type "NodePort") (lt $n (len $expose.nodePorts)) }}
      {{- $port = index $expose.nodePorts $n | int }}
      {{- else if $expose.shared }}
      {{- $port = add $expose.port $n | int }}
      {{- end }}
      - instance: causeway-gateway-{{ $n }}
        address: {{ ternary $address (printf "%s:%d" $address $port) (regexMatch ":[0-9]+$" $address) | quote }}
      {{- end }}
  {{- end }}
  {{- with .Values.seeds }}
  seeds:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with .Values.trustBundles }}
  trustBundles:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- $authority := .Values.authority | default dict }}
  {{- if or $authority.authors $authority.locations }}
  authority:
    {{- with $authority.authors }}
    authors:
      {{- toYaml . | nindent 6 }}
    {{- end }}
    {{- with $authority.locations }}
    locations:
      {{- toYaml . | nindent 6 }}
    {{- end }}
  {{- end }}
  {{- with .Values.exporters }}
  exporters:
    {{- toYaml . | nindent 4 }}
  {{- end }}
  {{- with .Values.defaults }}
  defaults:
    {{- toYaml . | nindent 4 }}
  {{- end }}
{{- end }}
