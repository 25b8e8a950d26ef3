# Rendered from config/chart by `make generate`: edit there.
# Queries come from the cluster's DNS, which may use its node's address (NodeLocal DNS).
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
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
  podSelector:
    matchLabels:
      app.kubernetes.io/name: causeway-dns
  policyTypes: [Ingress, Egress]
  egress:
    - {}
  ingress:
    - ports:
        - {port: 1053, protocol: UDP}
        - {port: 1053, protocol: TCP}
    - ports:
        - {port: 8080, protocol: TCP}
        - {port: 8181, protocol: TCP}
        - {port: 9153, protocol: TCP}
