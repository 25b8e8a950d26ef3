# What the chart does before it is uninstalled, for those who installed without it:
# leaves the federation, and removes derived objects, finalizers and the forwarding of clusterset.local.
# Apply it through an overlay that names your image:
#   images: [{name: causeway.invalid/causeway-operator, newName: …, newTag: …}]
# and wait for it:
#   kubectl -n causeway-system wait job/causeway-cleanup --for=condition=Complete --timeout=90s
# Then delete config/cleanup, config/dns, config/gateway, config/operator and config/rbac; config/default
# holds the CRDs too, which take RoutingPolicies and ServiceExports along.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - cleanup.yaml
