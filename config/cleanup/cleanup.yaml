# Rendered from config/chart by `make generate`: edit there.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: causeway-cleanup
  namespace: causeway-system
  labels:
    app.kubernetes.io/part-of: causeway
    app.kubernetes.io/version: "dev"
    app.kubernetes.io/managed-by: kustomize
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: causeway-cleanup
  labels:
    app.kubernetes.io/part-of: causeway
    app.kubernetes.io/version: "dev"
    app.kubernetes.io/managed-by: kustomize
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: causeway-cleanup
subjects:
  - kind: ServiceAccount
    name: causeway-cleanup
    namespace: causeway-system
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: causeway-cleanup
  namespace: causeway-system
  labels:
    app.kubernetes.io/part-of: causeway
    app.kubernetes.io/version: "dev"
    app.kubernetes.io/managed-by: kustomize
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: causeway-cleanup
  policyTypes: [Ingress, Egress]
  egress:
    - {}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: causeway-cleanup
  labels:
    app.kubernetes.io/part-of: causeway
    app.kubernetes.io/version: "dev"
    app.kubernetes.io/managed-by: kustomize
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
  namespace: causeway-system
  labels:
    app.kubernetes.io/part-of: causeway
    app.kubernetes.io/version: "dev"
    app.kubernetes.io/managed-by: kustomize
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
  namespace: causeway-system
  labels:
    app.kubernetes.io/part-of: causeway
    app.kubernetes.io/version: "dev"
    app.kubernetes.io/managed-by: kustomize
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: causeway-cleanup
subjects:
  - kind: ServiceAccount
    name: causeway-cleanup
    namespace: causeway-system
---
# Undoes `causewayctl dns install`.
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: causeway-cleanup-dns
  namespace: kube-system
  labels:
    app.kubernetes.io/part-of: causeway
    app.kubernetes.io/version: "dev"
    app.kubernetes.io/managed-by: kustomize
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
    app.kubernetes.io/part-of: causeway
    app.kubernetes.io/version: "dev"
    app.kubernetes.io/managed-by: kustomize
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: Role
  name: causeway-cleanup-dns
subjects:
  - kind: ServiceAccount
    name: causeway-cleanup
    namespace: causeway-system
---
apiVersion: batch/v1
kind: Job
metadata:
  name: causeway-cleanup
  namespace: causeway-system
  labels:
    app.kubernetes.io/part-of: causeway
    app.kubernetes.io/version: "dev"
    app.kubernetes.io/managed-by: kustomize
spec:
  backoffLimit: 2
  activeDeadlineSeconds: 90
  template:
    metadata:
      labels:
        app.kubernetes.io/name: causeway-cleanup
        app.kubernetes.io/component: hook
        app.kubernetes.io/part-of: causeway
        app.kubernetes.io/version: "dev"
        app.kubernetes.io/managed-by: kustomize
    spec:
      serviceAccountName: causeway-cleanup
      restartPolicy: Never
      enableServiceLinks: false
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        runAsGroup: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: cleanup
          image: causeway.invalid/causeway-operator:dev
          imagePullPolicy: IfNotPresent
          args: [cleanup]
          terminationMessagePolicy: FallbackToLogsOnError
          resources:
            limits:
              memory: 256Mi
            requests:
              cpu: 50m
              memory: 64Mi
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities:
              drop: [ALL]
