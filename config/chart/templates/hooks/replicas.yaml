{{- /* Helm looks the number of gateways up. Argo CD cannot, and runs this hook before each sync. */}}
{{- if and (.Values.gateway.autoscaling).enabled (not (lookup "apps/v1" "StatefulSet" .Release.Namespace "causeway-gateway")) }}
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
    {{- include "causeway.hookAnnotations" (dict "hook" $hook.hook "weight" -10) | nindent 4 }}
rules:
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [causeway-gateway]
    verbs: [get, patch]
---
{{ include "causeway.hookJob" $hook }}
{{- end }}
