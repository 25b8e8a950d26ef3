# Both ports are open to all: mTLS decides there.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: causeway-store
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: causeway-store}
  policyTypes: [Ingress, Egress]
  egress:
    - {} # the other members
  ingress:
    - ports:
        - {port: client, protocol: TCP}
        - {port: peer, protocol: TCP}
