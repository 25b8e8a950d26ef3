# The servers of clusterset.local. `causewayctl dns install` makes the cluster's DNS ask them.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - configmap.yaml
  - deployment.yaml
  - networkpolicy.yaml
  - poddisruptionbudget.yaml
  - rbac.yaml
  - service.yaml
