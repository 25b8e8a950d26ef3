{{- $dns := include "causeway.dns" . | fromYaml }}
{{- if $dns.enabled }}
apiVersion: v1
kind: ServiceAccount
metadata:
  name: causeway-dns
  namespace: {{ .Release.Namespace }}
  labels:
    {{- include "causeway.componentLabels" (dict "root" . "name" "dns") | nindent 4 }}
---
# CoreDNS's kubernetes plugin is not ready before it has listed each of these.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: causeway-dns
  labels:
    {{- include "causeway.componentLabels" (dict "root" . "name" "dns") | nindent 4 }}
rules:
  - apiGroups: [""]
    resources: [namespaces, services]
    verbs: [list, watch]
  - apiGroups: [discovery.k8s.io]
    resources: [endpointslices]
    verbs: [list, watch]
  - apiGroups: [multicluster.x-k8s.io]
    resources: [serviceimports]
    verbs: [list, watch]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: causeway-dns
  labels:
    {{- include "causeway.componentLabels" (dict "root" . "name" "dns") | nindent 4 }}
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: causeway-dns
subjects:
  - kind: ServiceAccount
    name: causeway-dns
    namespace: {{ .Release.Namespace }}
{{- end }}
