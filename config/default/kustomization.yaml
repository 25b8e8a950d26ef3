# All of Causeway but the MeshFederation, which you write: see ../samples.
# cert-manager must be there first. Gateways are exposed by a LoadBalancer each;
# ../overlays/nodeport does it by node ports.
# There is no public registry. Name your images in an overlay:
#
#   images:
#     - {name: causeway.invalid/causeway-operator, newName: …, newTag: …}
#     - {name: causeway.invalid/causeway-gateway, newName: …, newTag: …}
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - namespace.yaml
  - ../crd
  - ../rbac
  - ../operator
  - ../gateway
  - ../dns
