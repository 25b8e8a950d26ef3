# Rendered from config/chart by `make generate`: edit there.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: causeway-gateway
  namespace: causeway-system
  labels:
    app.kubernetes.io/name: causeway-gateway
    app.kubernetes.io/component: gateway
    app.kubernetes.io/part-of: causeway
    app.kubernetes.io/version: "dev"
    app.kubernetes.io/managed-by: kustomize
spec:
  minAvailable: 1
  # A pod that is not ready serves nobody, and must not block a node drain.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: causeway-gateway
