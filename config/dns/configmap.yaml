# Rendered from config/chart by `make generate`: edit there.
# No cache: every answer comes from memory already, and a cache would keep "no such name"
# after an export. With noendpoints and labels CoreDNS holds only the Services and
# EndpointSlices of imports, whatever the size of the cluster.
apiVersion: v1
kind: ConfigMap
metadata:
  name: causeway-dns
  namespace: causeway-system
  labels:
    app.kubernetes.io/name: causeway-dns
    app.kubernetes.io/component: dns
    app.kubernetes.io/part-of: causeway
    app.kubernetes.io/version: "dev"
    app.kubernetes.io/managed-by: kustomize
data:
  Corefile: |
    clusterset.local:1053 {
        errors
        health :8080
        ready :8181
        prometheus :9153
        kubernetes clusterset.local {
            multicluster clusterset.local
            noendpoints
            labels multicluster.kubernetes.io/service-name
            ttl 1
        }
        loadbalance
        reload
    }
