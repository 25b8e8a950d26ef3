# Who the operator and the gateway are, what the operator may do, what only it may, and what
# the users of a namespace may.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - aggregate.yaml
  - annotations.yaml
  - binding.yaml
  - deletions.yaml
  - downgrade.yaml
  - drains.yaml
  - exports.yaml
  - founding.yaml
  - places.yaml
  - role.yaml
  - readonly.yaml
  - routes.yaml
  - typos.yaml
  - uninstall.yaml
labels:
  - pairs: {app.kubernetes.io/part-of: causeway}
