# Rendered from config/chart by `make generate`: edit there.
# EffectivePolicies are shown, not written: only the operator changes them. Without this
# policy an edit would be put back a moment later, without a word to who made it.
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata:
  name: causeway-effectivepolicies
  labels:
    app.kubernetes.io/part-of: causeway
    app.kubernetes.io/version: "dev"
    app.kubernetes.io/managed-by: kustomize
spec:
  failurePolicy: Fail
  matchConstraints:
    resourceRules:
      - apiGroups: ["federation.causeway.dev"]
        apiVersions: ["*"]
        operations: ["CREATE", "UPDATE"]
        resources: ["effectivepolicies", "effectivepolicies/status"]
  matchConditions:
    - name: not-the-operator
      expression: "request.userInfo.username != 'system:serviceaccount:causeway-system:causeway-operator'"
    - name: not-metadata-of-a-deletion
      expression: "!(request.operation == 'UPDATE' && has(oldObject.metadata.deletionTimestamp))"
    # A restore of the namespace brings the operator's own objects back, and the operator corrects or deletes them.
    - name: not-a-restore
      expression: >-
        object.metadata.?labels[?'app.kubernetes.io/managed-by'].orValue('') != 'causeway.dev' ||
        request.operation == 'UPDATE' && (object.spec != oldObject.spec || object.?status != oldObject.?status || !('velero.io/restore-name' in object.metadata.labels))
  variables:
    - name: shown
      expression: "request.operation == 'CREATE' ? object.spec : oldObject.spec"
  validations:
    - expression: "false"
      reason: Forbidden
      messageExpression: >-
        'an EffectivePolicy only shows what the federation holds: change ' +
        (has(variables.shown.scope) && variables.shown.scope == 'Federation' ? 'spec.defaults of the MeshFederation'
        : 'the RoutingPolicy "' + variables.shown.policyName + '"') +
        ' in the cluster "' + variables.shown.origin + '" instead'
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata:
  name: causeway-effectivepolicies
  labels:
    app.kubernetes.io/part-of: causeway
    app.kubernetes.io/version: "dev"
    app.kubernetes.io/managed-by: kustomize
spec:
  policyName: causeway-effectivepolicies
  validationActions: [Deny]
