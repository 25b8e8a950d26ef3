# An older CRD drops the newer fields of every object. A sync of rendered manifests would apply one when an upgrade is reverted.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: causeway-downgrade
  labels:
    {{- include "causeway.labels" . | nindent 4 }}
spec:
  failurePolicy: Ignore
  matchConstraints:
    objectSelector:
      matchLabels:
        app.kubernetes.io/part-of: causeway
    resourceRules:
      - {apiGroups: [apiextensions.k8s.io], apiVersions: [v1], operations: [UPDATE], resources: [customresourcedefinitions]}
  matchConditions:
    - name: not-deliberate
      expression: oldObject.metadata.?annotations[?'federation.causeway.dev/allow-downgrade'].orValue('') != 'true'
  variables:
    - name: schemas
      expression: "[oldObject, object].map(crd, int(crd.spec.versions[0].schema.openAPIV3Schema.?title.orValue('schema 0').substring(7)))"
  validations:
    - expression: variables.schemas[0] <= variables.schemas[1]
      reason: Forbidden
      messageExpression: >-
        'this CRD is older than the installed one, and its objects would lose their newer fields. Older operators work with the newer CRDs: ' +
        'go back with the value hooks.crds=false, and leave the CRDs as they are. To replace it all the same, run `kubectl annotate crd ' +
        object.metadata.name + ' federation.causeway.dev/allow-downgrade=true`'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: causeway-downgrade
  labels:
    {{- include "causeway.labels" . | nindent 4 }}
spec:
  policyName: causeway-downgrade
  validationActions: [Deny]
