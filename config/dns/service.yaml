# Rendered from config/chart by `make generate`: edit there.
# The cluster's DNS forwards clusterset.local to this address: `causewayctl dns install`.
apiVersion: v1
kind: Service
metadata:
  name: causeway-dns
  namespace: causeway-system
  labels:
    app.kubernetes.io/name: causeway-dns
    app.kubernetes.io/component: dns
    app.kubernetes.io/part-of: causeway
    app.kubernetes.io/version: "dev"
    app.kubernetes.io/managed-by: kustomize
spec:
  selector:
    app.kubernetes.io/name: causeway-dns
  ports:
    - {name: dns, port: 53, targetPort: dns, protocol: UDP}
    - {name: dns-tcp, port: 53, targetPort: dns-tcp, protocol: TCP}
