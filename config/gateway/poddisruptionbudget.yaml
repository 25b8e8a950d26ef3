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
  maxUnavailable: 1
  # The two exclude each other, and a tool that takes the object over would leave the earlier one's field.
  minAvailable: null
  # A pod that is not ready serves nobody, and must not block a node drain.
  unhealthyPodEvictionPolicy: AlwaysAllow
  selector:
    matchLabels:
      app.kubernetes.io/name: causeway-gateway
