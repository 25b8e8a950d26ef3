# Rendered from config/chart by `make generate`: edit there.
apiVersion: v1
kind: Service
metadata:
  name: causeway-gateway-0
  namespace: causeway-system
  labels:
    federation.causeway.dev/gateway-instance: causeway-gateway-0
    app.kubernetes.io/name: causeway-gateway
    app.kubernetes.io/component: gateway
    app.kubernetes.io/part-of: causeway
    app.kubernetes.io/version: "dev"
    app.kubernetes.io/managed-by: kustomize
spec:
  type: NodePort
  externalTrafficPolicy: Local
  # A new gateway is ready only once peers have reached it, and one that stops keeps its connections.
  publishNotReadyAddresses: true
  ipFamilyPolicy: PreferDualStack
  selector:
    statefulset.kubernetes.io/pod-name: causeway-gateway-0
  ports:
    - name: tunnel
      port: 15443
      targetPort: tunnel
---
apiVersion: v1
kind: Service
metadata:
  name: causeway-gateway-1
  namespace: causeway-system
  labels:
    federation.causeway.dev/gateway-instance: causeway-gateway-1
    app.kubernetes.io/name: causeway-gateway
    app.kubernetes.io/component: gateway
    app.kubernetes.io/part-of: causeway
    app.kubernetes.io/version: "dev"
    app.kubernetes.io/managed-by: kustomize
spec:
  type: NodePort
  externalTrafficPolicy: Local
  # A new gateway is ready only once peers have reached it, and one that stops keeps its connections.
  publishNotReadyAddresses: true
  ipFamilyPolicy: PreferDualStack
  selector:
    statefulset.kubernetes.io/pod-name: causeway-gateway-1
  ports:
    - name: tunnel
      port: 15443
      targetPort: tunnel
