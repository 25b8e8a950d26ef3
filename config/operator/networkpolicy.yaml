# Rendered from config/chart by `make generate`: edit there.
# Route tables and gossip go to this cluster's gateways only; what other clusters
# gossip comes through those.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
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
  podSelector:
    matchLabels:
      app.kubernetes.io/name: causeway-operator
  policyTypes: [Ingress, Egress]
  egress:
    - {}
  ingress:
    - from:
        - podSelector:
            matchLabels:
              app.kubernetes.io/name: causeway-gateway
      ports:
        - {port: 15010, protocol: TCP}
        - {port: 15011, protocol: TCP}
    - ports:
        - {port: 8080, protocol: TCP}
