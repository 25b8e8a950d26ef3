# Rendered from config/chart by `make generate`: edit there.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: causeway-dns
  namespace: causeway-system
  labels:
    app.kubernetes.io/name: causeway-dns
    app.kubernetes.io/component: dns
    app.kubernetes.io/part-of: causeway
    app.kubernetes.io/version: "dev"
    app.kubernetes.io/managed-by: kustomize
---
# CoreDNS's kubernetes plugin is not ready before it has listed each of these.
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: causeway-dns
  labels:
    app.kubernetes.io/name: causeway-dns
    app.kubernetes.io/component: dns
    app.kubernetes.io/part-of: causeway
    app.kubernetes.io/version: "dev"
    app.kubernetes.io/managed-by: kustomize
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
    app.kubernetes.io/name: causeway-dns
    app.kubernetes.io/component: dns
    app.kubernetes.io/part-of: causeway
    app.kubernetes.io/version: "dev"
    app.kubernetes.io/managed-by: kustomize
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: causeway-dns
subjects:
  - kind: ServiceAccount
    name: causeway-dns
    namespace: causeway-system
