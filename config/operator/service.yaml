# Rendered from config/chart by `make generate`: edit there.
# Headless: a gateway connects to every operator, ready or not, so that a non-leader
# can feed it while the leader is away.
apiVersion: v1
kind: Service
metadata:
  name: causeway-operator
  namespace: causeway-system
  labels:
    app.kubernetes.io/name: causeway-operator
    app.kubernetes.io/component: operator
    app.kubernetes.io/part-of: causeway
    app.kubernetes.io/version: "dev"
    app.kubernetes.io/managed-by: kustomize
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector:
    app.kubernetes.io/name: causeway-operator
  ports:
    - {name: feed, port: 15010, targetPort: feed}
    - {name: gossip, port: 15011, targetPort: gossip}
    - {name: admin, port: 8080, targetPort: admin}
