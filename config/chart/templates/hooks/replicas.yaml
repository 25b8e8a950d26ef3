{{- /* A manifest without the number of gateways needs this hook. Argo CD runs it before each sync. */}}
{{- if and (.Values.gateway.autoscaling).enabled (not (include "causeway.pinnedGateways" .)) }}
{{- $hook := dict "root" . "hook" "pre-upgrade" "command" "keep-replicas" "seconds" 120 }}
{{- include "causeway.hookAccount" $hook }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: causeway-keep-replicas
  labels:
    {{- include "causeway.labels" . | nindent 4 }}
  annotations:
    {{- include "causeway.hookAnnotations" (dict "root" . "hook" $hook.hook "weight" -10) | nindent 4 }}
rules:
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [causeway-gateway]
    verbs: [get, patch]
---
{{ include "causeway.hookJob" $hook }}
{{- end }}
