{{- $store := include "causeway.store" . | fromYaml }}
{{- if or $store.enabled (and $store.declared (not .Values.policyStore.endpoints)) }}
# The operator reads this cluster's part in the store here.
apiVersion: v1
kind: ConfigMap
metadata:
  name: causeway-store
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "causeway.componentLabels" (dict "root" . "name" "store") | nindent 4 }}
data:
  ROLE: {{ ternary "Declared" (ternary "Founder" "Joiner" $store.founder) $store.declared }}
  {{- if not $store.enabled }}
  HOSTS: "false"
  {{- end }}
  {{- if not (dig "enabled" true ($store.podDisruptionBudget | default dict)) }}
  DISRUPTION_BUDGET: "false"
  {{- end }}
  ENDPOINT: https://{{ $store.host }}:2379
  MEMBERS: {{ join " " $store.members | quote }}
  # How the first member starts. The operator's ConfigMap causeway-store-member overrides these.
  JOIN: "false"
  INITIAL_CLUSTER: ""
  ADVERTISE_PEER: {{ $store.host }}:2380
{{- end }}
