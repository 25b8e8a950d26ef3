# One member of the policy store, for a federation without an etcd of its own. The store is the
# federation's and not a cluster's: apply this in one cluster for a try-out, and in one of each of
# three regions to bear the loss of one. Say which member it is in an overlay of your own, such as
#
#   resources: [../store]
#   configMapGenerator:
#     - name: causeway-store
#       behavior: merge
#       literals: [NAME=store-2, HOST=store-2.example.org, JOIN=true, "INITIAL_CLUSTER=store-1=https://…"]
#   images: [{name: causeway.invalid/causeway-operator, newName: …, newTag: …}]
#
# docs/reference/policy-store.md has every step: the Secret with the certificates, users, and how it grows.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
namespace: causeway-system
resources:
  - networkpolicy.yaml
  - service.yaml
  - statefulset.yaml
configMapGenerator:
  - name: causeway-store
    literals:
      - NAME=store-1
      # Where the clusters and the other members reach the Service. The certificate names it.
      - HOST=store-1.example.org
      # For a member's first start only: what `causewayctl store add-member` has printed.
      - JOIN=false
      - INITIAL_CLUSTER=
labels:
  - pairs:
      app.kubernetes.io/name: causeway-store
      app.kubernetes.io/component: store
      app.kubernetes.io/part-of: causeway
    includeSelectors: true
    includeTemplates: true
