# All of Causeway but the MeshFederation, which you write: see ../samples.
# cert-manager must be there first. Gateways are exposed by a LoadBalancer each;
# ../overlays/nodeport does it by node ports.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - namespace.yaml
  - ../crd
  - ../rbac
  - ../operator
  - ../gateway
  - ../dns
# Another version or registry: `kustomize edit set image`, or entries here.
images:
  - name: causeway/causeway-operator
    newTag: dev
  - name: causeway/causeway-gateway
    newTag: dev
