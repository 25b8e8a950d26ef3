# Rendered from config/chart by `make generate`: edit there.
# The one port is open to all: mTLS decides there. The egress ports (20000-29999,
# one for each imported service port) are for this cluster's own clients.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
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
  podSelector:
    matchLabels:
      app.kubernetes.io/name: causeway-gateway
  policyTypes: [Ingress, Egress]
  egress:
    - {}
  ingress:
    - ports:
        - {port: 15443, protocol: TCP}
    # Without ports: some network plugins ignore endPort, and would open port 20000 alone.
    - from:
        - namespaceSelector: {}
    - ports:
        - {port: 8081, protocol: TCP}
