{{- /* `helm upgrade --reuse-values` from a chart without the key has no hooks.checkUpgrade. */}}
{{- if ne (toString .Values.hooks.checkUpgrade) "false" }}
{{- $values := dict "store" (pick (include "causeway.store" . | fromYaml) "enabled" "size" "storageClass") }}
{{- $flags := list (print "--values=" (toJson $values) | toJson) (print "--accept-changes-since=" (.Values.hooks.acceptChangesSince | default "") | toJson) }}
{{- $hook := dict "root" . "hook" "pre-upgrade" "command" "check-upgrade" "seconds" 120 "weight" -5 "flags" $flags }}
{{- $annotations := include "causeway.hookAnnotations" (dict "root" . "hook" $hook.hook "weight" -10) }}
{{- include "causeway.hookAccount" $hook }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: causeway-check-upgrade
  labels:
    {{- include "causeway.labels" . | nindent 4 }}
  annotations:
    {{- $annotations | nindent 4 }}
rules:
  - apiGroups: [apps]
    resources: [deployments]
    resourceNames: [causeway-operator]
    verbs: [get]
  - apiGroups: [apps]
    resources: [statefulsets]
    resourceNames: [causeway-store]
    verbs: [get]
  - apiGroups: [federation.causeway.dev]
    resources: [meshfederations, routingpolicies, accesspolicies]
    verbs: [list]
  - apiGroups: [multicluster.x-k8s.io]
    resources: [serviceexports]
    verbs: [list]
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [list]
  - apiGroups: [networking.k8s.io]
    resources: [networkpolicies]
    verbs: [list]
  - apiGroups: [""]
    resources: [pods]
    verbs: [list]
  - apiGroups: [""]
    resources: [services]
    verbs: [get]
---
# The saved copy of the policy store has the other clusters' exports and policies.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: causeway-check-upgrade
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "causeway.labels" . | nindent 4 }}
  annotations:
    {{- $annotations | nindent 4 }}
rules:
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [get]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: causeway-check-upgrade
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "causeway.labels" . | nindent 4 }}
  annotations:
    {{- $annotations | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: causeway-check-upgrade
subjects:
  - kind: ServiceAccount
    name: causeway-check-upgrade
    namespace: {{ .Release.Namespace }}
---
{{ include "causeway.hookJob" $hook }}
{{- end }}
