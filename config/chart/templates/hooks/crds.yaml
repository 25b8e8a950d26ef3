{{- if .Values.hooks.crds }}
{{- $hook := dict "root" . "hook" "pre-upgrade" "command" "crds" "seconds" 120 }}
{{- if .Values.hooks.upgradeMCS }}
{{- /* An install skips CRDs that exist, however old they are. */}}
{{- $_ := set $hook "hook" "pre-install,pre-upgrade" }}
{{- $_ = set $hook "flags" (list "--upgrade-mcs") }}
{{- end }}
{{- include "causeway.hookAccount" $hook }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: causeway-crds
  labels:
    {{- include "causeway.labels" . | nindent 4 }}
  annotations:
    {{- include "causeway.hookAnnotations" (dict "root" . "hook" $hook.hook "weight" -10) | nindent 4 }}
rules:
  - apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions]
    verbs: [create] # a name cannot restrict it
  - apiGroups: [apiextensions.k8s.io]
    resources: [customresourcedefinitions]
    resourceNames:
      - accesspolicies.federation.causeway.dev
      - drains.federation.causeway.dev
      - effectivepolicies.federation.causeway.dev
      - failoverdrills.federation.causeway.dev
      - meshfederations.federation.causeway.dev
      - routingpolicies.federation.causeway.dev
      - serviceexports.multicluster.x-k8s.io
      - serviceimports.multicluster.x-k8s.io
    verbs: [get, patch, update]
---
{{ include "causeway.hookJob" $hook }}
{{- end }}
