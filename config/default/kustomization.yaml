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
# There is no public registry, and no image has this digest. Give yours as newName and newTag in an overlay, or here in place of the digest.
images:
  - name: causeway/causeway-operator
    digest: sha256:0000000000000000000000000000000000000000000000000000000000000000
  - name: causeway/causeway-gateway
    digest: sha256:0000000000000000000000000000000000000000000000000000000000000000
