# What the chart does before it is uninstalled, for those who installed without it:
# leaves the federation, and removes derived objects, finalizers and the forwarding of clusterset.local.
#   kubectl apply -k config/cleanup    (once you have named your image below)
#   kubectl -n causeway-system wait job/causeway-cleanup --for=condition=Complete --timeout=90s
# Then delete config/cleanup, config/dns, config/gateway, config/operator and config/rbac; config/default
# holds the CRDs too, which take RoutingPolicies and ServiceExports along.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - cleanup.yaml
# There is no public registry, and no image has this digest. Give yours as newName and newTag in an overlay, or here in place of the digest.
images:
  - name: causeway/causeway-operator
    digest: sha256:0000000000000000000000000000000000000000000000000000000000000000
