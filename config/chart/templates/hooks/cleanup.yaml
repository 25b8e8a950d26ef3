{{- if .Values.hooks.cleanup }}
{{- $hook := dict "root" . "hook" "pre-delete" "command" "cleanup" "seconds" 90 }}
{{- $annotations := include "causeway.hookAnnotations" (dict "root" . "hook" "pre-delete" "weight" -10) }}
{{- include "causeway.hookAccount" $hook }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: causeway-cleanup
  labels:
    {{- include "causeway.labels" . | nindent 4 }}
  annotations:
    {{- $annotations | nindent 4 }}
rules:
  # Causeway's own objects go; of the user's only the finalizer does.
  - apiGroups: [federation.causeway.dev]
    resources: [meshfederations, effectivepolicies]
    verbs: [get, list, watch, patch, update, delete]
  - apiGroups: [federation.causeway.dev]
    resources: [routingpolicies, drains, failoverdrills]
    verbs: [get, list, watch, patch, update]
  - apiGroups: [multicluster.x-k8s.io]
    resources: [serviceexports]
    verbs: [get, list, watch, patch, update]
  - apiGroups: [multicluster.x-k8s.io]
    resources: [serviceimports]
    verbs: [get, list, watch, patch, update, delete]
  - apiGroups: [""]
    resources: [services]
    verbs: [get, list, watch, delete]
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [get, list, watch, delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: causeway-cleanup
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "causeway.labels" . | nindent 4 }}
  annotations:
    {{- $annotations | nindent 4 }}
rules:
  - apiGroups: [cert-manager.io]
    resources: [certificates]
    resourceNames: [causeway-operator, causeway-gateway]
    verbs: [get, delete]
  - apiGroups: [""]
    resources: [secrets]
    resourceNames: [causeway-operator, causeway-gateway]
    verbs: [get, delete]
  # Whether this cluster runs a voting member of the built-in store.
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [causeway-store, causeway-store-status, causeway-founding, causeway-recovery]
    verbs: [get]
  # causeway-known and its pieces, which are as many as it takes.
  - apiGroups: [""]
    resources: [configmaps]
    verbs: [delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: causeway-cleanup
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "causeway.labels" . | nindent 4 }}
  annotations:
    {{- $annotations | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: causeway-cleanup
subjects:
  - kind: ServiceAccount
    name: causeway-cleanup
    namespace: {{ .Release.Namespace }}
{{- if (include "causeway.dns" . | fromYaml).enabled }}
---
# Undoes `causewayctl dns install`.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: causeway-cleanup-dns
  namespace: kube-system
  labels:
    {{- include "causeway.labels" . | nindent 4 }}
  annotations:
    {{- $annotations | nindent 4 }}
rules:
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [coredns, coredns-custom, kube-dns]
    verbs: [get, update]
  # Only if the command created it and nothing else is in it.
  - apiGroups: [""]
    resources: [configmaps]
    resourceNames: [coredns-custom]
    verbs: [delete]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: causeway-cleanup-dns
  namespace: kube-system
  labels:
    {{- include "causeway.labels" . | nindent 4 }}
  annotations:
    {{- $annotations | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: causeway-cleanup-dns
subjects:
  - kind: ServiceAccount
    name: causeway-cleanup
    namespace: {{ .Release.Namespace }}
{{- end }}
---
{{ include "causeway.hookJob" $hook }}
{{- end }}
