# Rendered from config/chart by `make generate`: edit there.
# The StatefulSet's own: gives its pods names, and tells the operator their zones. Nobody is reached through it.
apiVersion: v1
kind: Service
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
  clusterIP: None
  selector:
    app.kubernetes.io/name: causeway-gateway
  ports:
    - {name: tunnel, port: 15443, targetPort: tunnel}
    - {name: admin, port: 8081, targetPort: admin}
